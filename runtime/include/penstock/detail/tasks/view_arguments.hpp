// Arguments that a function reads where they are encoded. A parameter of type std::string_view or std::span<const T> gets
// a view of the task's input, so a large argument is not copied.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "penstock/detail/codec/encoding.hpp"
#include "penstock/detail/invoke.hpp"

namespace penstock::detail {

// The elements where they are encoded, or a copy if they are not aligned there.
template <class T>
class SpanArgument {
 public:
  operator std::span<const T>() const { return elements_; }  // NOLINT: implicit by design

  bool decode(Decoder& in) {
    std::size_t count = 0;
    std::string_view bytes;
    if (!in.length(count, sizeof(T)) || !in.take(count * sizeof(T), bytes)) return false;
    if (reinterpret_cast<std::uintptr_t>(bytes.data()) % alignof(T) == 0) {
      elements_ = {reinterpret_cast<const T*>(bytes.data()), count};
    } else {
      copy_.resize(count);
      std::memcpy(copy_.data(), bytes.data(), bytes.size());
      elements_ = copy_;
    }
    return true;
  }

 private:
  std::span<const T> elements_;
  std::vector<T> copy_;
};

// The type that an argument is decoded into, for a parameter of this type.
template <class Parameter, class Argument>
struct ArgumentFor {
  using Type = Argument;
};
template <>
struct ArgumentFor<std::string_view, std::string> {
  using Type = std::string_view;
};
template <Raw T>
struct ArgumentFor<std::span<const T>, std::vector<T>> {
  using Type = SpanArgument<T>;
};

template <class Parameters, class... Args>
struct EachArgumentFor {
  using Type = std::tuple<Args...>;
};
template <class... P, class... Args>
  requires(sizeof...(P) == sizeof...(Args))
struct EachArgumentFor<std::tuple<P...>, Args...> {
  using Type = std::tuple<typename ArgumentFor<P, Args>::Type...>;
};
template <class F, class... Args>
using ArgumentsFor = EachArgumentFor<typename ParametersOf<F>::Type, Args...>;

// The same for the element of a stream, which comes before extra arguments.
template <class F, class T, class... Extra>
struct FirstArgumentFor {
  using Type = T;
};
template <class F, class T, class... Extra>
  requires(std::tuple_size_v<typename ParametersOf<F>::Type> == 1 + sizeof...(Extra))
struct FirstArgumentFor<F, T, Extra...> : ArgumentFor<std::tuple_element_t<0, typename ParametersOf<F>::Type>, T> {};

template <class T>
bool read_argument(Decoder& in, T& out) {
  if constexpr (std::is_same_v<T, std::string_view>) {
    return in.view(out);
  } else if constexpr (requires { out.decode(in); }) {
    return out.decode(in);
  } else {
    return in.read(out);
  }
}

}  // namespace penstock::detail
