// Recognises the families of types that the codec knows, such as containers and paths, by their members.
#pragma once

#include <array>
#include <bitset>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <functional>
#include <iterator>
#include <memory>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <system_error>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

#include "penstock/detail/codec/aggregate.hpp"
#include "penstock/detail/codec/class_facts.hpp"
#include "penstock/detail/codec/copied_text.hpp"

namespace penstock {

class Decoder;
template <class T>
class Array;

// Specialise it for types that you cannot edit:
//
//   template <> struct penstock::Codec<Foreign> {
//     static void encode(const Foreign& value, std::string& out) { penstock::encode(value.x(), out); }
//     static bool decode(penstock::Decoder& in, Foreign& value) {
//       double x = 0;
//       return in.read(x) && (value.set_x(x) || in.fail("x is out of range"));
//     }
//     static std::string signature() { return penstock::signature_of<double>(); }
//   };
//
// encode() must append at least one byte. If it encodes only memory of `value` itself, add
// `static constexpr bool kHasNoTemporaries = true`. Large arrays are then copied only once, into shared memory.
template <class T>
struct Codec;

}  // namespace penstock

namespace penstock::detail {

template <class T, template <class...> class Template>
inline constexpr bool kIs = false;
template <class... Args, template <class...> class Template>
inline constexpr bool kIs<Template<Args...>, Template> = true;

template <class T>
inline constexpr bool kIsStdArray = false;
template <class T, std::size_t kSize>
inline constexpr bool kIsStdArray<std::array<T, kSize>> = true;
template <class T>
inline constexpr bool kIsSpan = false;
template <class T, std::size_t kSize>
inline constexpr bool kIsSpan<std::span<T, kSize>> = true;
template <class T>
inline constexpr bool kIsBitset = false;
template <std::size_t kSize>
inline constexpr bool kIsBitset<std::bitset<kSize>> = true;

template <class T, class... Others>
concept OneOf = (std::same_as<T, Others> || ...);
template <class T>
concept Calendar = OneOf<T, std::chrono::year_month_day, std::chrono::year, std::chrono::month, std::chrono::day,
                         std::chrono::weekday, std::chrono::year_month, std::chrono::month_day>;

template <class T>
concept HasCodec = requires(const T& value, T& target, std::string& out, Decoder& in) {
  Codec<T>::encode(value, out);
  { Codec<T>::decode(in, target) } -> std::same_as<bool>;
  { Codec<T>::signature() } -> std::convertible_to<std::string>;
};

// `enum class`, or `enum E : int`. Every value of the underlying type is valid for these. For other enums the valid
// range depends on the enumerators, and decoding a value outside it would be undefined behaviour.
template <class T>
concept FixedEnum = std::is_enum_v<T> && requires { T{0}; };

template <class T>
concept HasFields = std::is_class_v<T> && requires(T& value) { T::penstock_fields(value); };

// Recognises std::filesystem::path without including its header.
template <class T>
concept PathLike = requires(const T& path) {
  { path.native() } -> std::same_as<const typename T::string_type&>;
  T::preferred_separator;
};

// Recognises std::complex without including its header.
template <class T>
concept ComplexLike = !std::is_aggregate_v<T> && requires(T& target, const T& value) {
  requires std::same_as<decltype(value.real()), typename T::value_type>;
  requires std::same_as<decltype(value.imag()), typename T::value_type>;
  target.real(value.imag());
  T(value.real(), value.imag());
};

template <class T>
concept MessageLike = requires(const T& value, T& target, std::string* out, const char* in) {
  { value.SerializeToString(out) } -> std::same_as<bool>;
  { target.ParseFromArray(in, 0) } -> std::same_as<bool>;
};

// A container that owns its elements. Excludes views, and types such as paths whose elements have the same type again.
template <class T>
concept ContainerLike = requires(const T& value, T& target) {
  typename T::value_type;
  requires std::same_as<std::iter_value_t<decltype(value.begin())>, typename T::value_type>;
  requires !std::same_as<T, typename T::value_type>;
  value.end();
  target.clear();
};

template <class T>
concept SequenceLike = ContainerLike<T> && (
                                               requires(T& t) { t.emplace_back(); } ||
                                               requires(T& t, typename T::value_type v) { t.push_back(v); } ||
                                               requires(T& t) { t.emplace_after(t.before_begin()); });

template <class T>
concept MapLike = ContainerLike<T> && requires {
  typename T::key_type;
  typename T::mapped_type;
};

template <class T>
concept SetLike = ContainerLike<T> && !MapLike<T> && requires { typename T::key_type; };

template <class T>
concept Complete = std::is_object_v<T> && requires { sizeof(T); };

template <class T>
concept SharedPointer = kIs<T, std::shared_ptr> && std::same_as<T, std::shared_ptr<typename T::element_type>>;
template <class T>
concept OwningPointer =
    SharedPointer<T> || (kIs<T, std::unique_ptr> && std::same_as<T, std::unique_ptr<typename T::element_type>>);

template <class F>
concept FunctionPointer = std::is_pointer_v<F> && std::is_function_v<std::remove_pointer_t<F>>;

// Recognises the engines and distributions of <random> without including that header.
template <class T>
concept RandomLike = (
                         requires(T& engine) {
                           engine.seed();
                           engine.discard(T::max());
                         } ||
                         requires(T& distribution) {
                           distribution.reset();
                           distribution.param(typename T::param_type());
                         }) &&
                     std::is_trivially_copyable_v<T> && (std::string_view(spelling_of<T>()).starts_with("std::"));

// The standard exceptions that have data. They travel as the base of a class with PENSTOCK_CLASS.
template <class T>
concept StandardError = OneOf<T, std::runtime_error, std::logic_error, std::system_error>;

template <class T>
concept View =
    std::same_as<T, std::string_view> || kIsSpan<T> || kIs<T, std::reference_wrapper> || kIs<T, std::basic_string_view>;

template <class T>
concept PlainAggregate = std::is_aggregate_v<T> && !std::is_union_v<T> && std::default_initializable<T> &&
                         !HasBase<T> && field_count<T>() <= kMaxFields;

template <class T>
inline constexpr bool kIsDuration = false;
template <class Rep, class Period>
inline constexpr bool kIsDuration<std::chrono::duration<Rep, Period>> = true;

}  // namespace penstock::detail
