// Encodes the length of a set or a map, and the state of its comparators: its order, or its hash and its equality. The top
// bit of the length says that this state follows. It does so only if the receiver would otherwise have another one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>

#include "penstock/detail/codec/coder.hpp"
#include "penstock/detail/codec/coder_compound.hpp"
#include "penstock/detail/codec/container_settings.hpp"

namespace penstock::detail {

template <class T>
auto comparators_of([[maybe_unused]] const T& values) {
  if constexpr (requires { values.key_comp(); }) {
    return std::make_tuple(values.key_comp());
  } else if constexpr (requires { values.hash_function(), values.key_eq(); }) {
    return std::make_tuple(values.hash_function(), values.key_eq());
  } else {
    return std::tuple<>();
  }
}

template <class T>
consteval bool has_comparator_state() {
  if constexpr (requires(const T& values) { values.key_comp(); }) {
    return !std::is_empty_v<decltype(std::declval<const T&>().key_comp())>;
  } else if constexpr (requires(const T& values) { values.hash_function(), values.key_eq(); }) {
    return !std::is_empty_v<decltype(std::declval<const T&>().hash_function())> ||
           !std::is_empty_v<decltype(std::declval<const T&>().key_eq())>;
  } else {
    return false;
  }
}

template <class T, class All = decltype(comparators_of(std::declval<const T&>()))>
struct Comparators;

template <class T, class... Each>
struct Comparators<T, std::tuple<Each...>> {
  using All = std::tuple<Each...>;
  static constexpr std::uint64_t kFollows = std::uint64_t{1} << 63U;
  template <class One>
  static constexpr bool kOneTravels =
      std::is_empty_v<One> ? std::default_initializable<One>
                           : encodable<>(Types<One>()) && std::default_initializable<One>;
  static constexpr bool kTravels = (kOneTravels<Each> && ...) && (std::is_copy_assignable_v<Each> && ...) &&
                                   (LibraryClass<T> || !std::is_void_v<LibraryBase<T>>)&&(
                                       sizeof...(Each) == 1 ? std::is_constructible_v<T, Each...>
                                                            : std::is_constructible_v<T, std::size_t, Each...>);

  // `target` is like the object into which the receiver decodes, or null for a default one.
  static void encode_length(const T& values, const T* target, std::string& out) {
    const All own = comparators_of(values);
    if constexpr (kTravels) {
      const std::string state = bytes_of(own);
      const bool follows = state != bytes_of(target != nullptr ? comparators_of(*target) : All());
      Coder<std::uint64_t>::encode(values.size() | (follows ? kFollows : 0), out);
      if (follows) out += state;
    } else {
      // If the class around the container gives it a comparator, the receiver gets that one too.
      if (const std::type_info* const lost = first_with_state(own)) {
        if (target == nullptr || first_with_state(comparators_of(*target)) == nullptr) refuse_comparator(*lost);
      }
      Coder<std::uint64_t>::encode(values.size(), out);
    }
  }

  static bool decode_length(Decoder& in, T& out, std::size_t& count, std::size_t min_size) {
    std::uint64_t length = 0;
    if (!in.bytes(&length, sizeof length)) return false;
    if constexpr (kTravels) {
      if ((length & kFollows) != 0) {
        length &= ~kFollows;
        if (!detail::apply([&](auto&&... each) { return rebuild(in, out, each...); }, All())) return false;
      }
      // The container would call a null pointer.
      if (length > 1 &&
          detail::apply([](const Each&... each) { return (is_null(each) || ...); }, comparators_of(out))) {
        return in.fail("a container has a null pointer as its comparator");
      }
    }
    return in.fits(length, count, min_size);
  }

 private:
  template <class One>
  static bool is_null([[maybe_unused]] const One& one) {
    if constexpr (std::is_pointer_v<One>) return one == nullptr;
    return false;
  }

  static std::string bytes_of(const All& all) {
    std::string bytes;
    const auto add = [&]<class One>([[maybe_unused]] const One& one) {
      if constexpr (!std::is_empty_v<One>) Coder<One>::encode(one, bytes);
    };
    detail::apply([&](const Each&... each) { (add(each), ...); }, all);
    return bytes;
  }

  static bool rebuild(Decoder& in, T& out, Each&... each) {
    const auto read = [&]<class One>([[maybe_unused]] One& one) {
      if constexpr (!std::is_empty_v<One>) return in.read(one);
      return true;
    };
    if (!(read(each) && ...)) return false;
    if ((is_null(each) || ...)) return in.fail("a container has a null pointer as its comparator");
    if constexpr (sizeof...(Each) == 1) {
      out = T(each...);
    } else {
      out = T(0, each...);
    }
    return true;
  }

  // Returns the type of the first comparator that differs from a default one, or null.
  static const std::type_info* first_with_state(const All& all) {
    const std::type_info* found = nullptr;
    const auto check = [&]<class One>([[maybe_unused]] const One& one) {
      bool has_state = !std::is_empty_v<One>;
      if constexpr (std::is_pointer_v<One> || kIs<One, std::function>) {
        has_state = one != nullptr;
      } else if constexpr (!std::is_empty_v<One> && std::default_initializable<One>) {
        has_state = detail::differs_from_default(one);
      }
      if (has_state && found == nullptr) found = &typeid(One);
    };
    detail::apply([&](const Each&... each) { (check(each), ...); }, all);
    return found;
  }
};

}  // namespace penstock::detail
