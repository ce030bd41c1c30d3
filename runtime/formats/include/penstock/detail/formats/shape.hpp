// Describes a C++ type at run time, for the readers and writers of CSV, JSON and Parquet. For example, the Shape of
// `struct Trip { double fare; }` says: a struct with one member "fare" at offset 0, which is a real number of 8 bytes.
//
// Templates only make this description. The code that parses and writes gets a Shape and a void*. So that code is
// compiled once, and programs include no headers of its libraries.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <typeinfo>
#include <utility>

#include "absl/functional/function_ref.h"
#include "penstock/detail/codec/decimal_units.hpp"
#include "penstock/detail/codec/member_names.hpp"
#include "penstock/detail/formats/enum_names.hpp"
#include "penstock/detail/invoke.hpp"

namespace penstock {
template <class V>
struct WindowResult;
template <class K, class V>
struct KeyedWindowResult;
}  // namespace penstock

namespace penstock::detail {

struct Shape;
using ShapeOf = const Shape& (*)();  // a function, because a struct may contain a vector of itself

// One member of a struct or tuple.
struct MemberShape {
  std::string_view name;  // empty in a tuple
  ShapeOf shape;
  std::ptrdiff_t offset;
};

// The description of one type: its kind, its parts, and functions for those operations that need the type itself.
// shape_of() returns a constant for each type, which lives as long as the program. Any thread may use it.
struct Shape {
  enum class Kind : std::uint8_t {
    // The kinds up to kOptional fit into a cell.
    kBool,
    kChar,
    kSigned,
    kUnsigned,
    kFloat,
    kDecimal,
    kString,
    kTime,
    kDate,  // year_month_day
    kOptional,
    // The following kinds do not fit into a cell.
    kList,
    kArray,
    kMap,
    kStruct,
    kTuple,
    kJson,  // nlohmann::json
    kText,  // a path or a string_view, which is only written
    kOther,
  };
  using Fill = absl::FunctionRef<void(void* key, void* item)>;
  using Visit = absl::FunctionRef<void(const void* key, const void* item)>;

  // This function is a template, because a std::span takes long to compile and only the library needs it.
  template <class Member = const MemberShape>
  std::span<Member> members() const {
    return {first_member(), member_count};
  }

  // Returns the string within a value of the kind kString.
  const std::string& string_in(const void* value) const {
    return *reinterpret_cast<const std::string*>(static_cast<const char*>(value) + count);
  }

  Kind kind = Kind::kOther;
  std::size_t size = 0;    // in bytes: of a number, of the ticks of a time, or of an item of an array
  std::int64_t count = 0;  // the nanoseconds of a tick, a decimal's places, an array's items, or a string's offset
  ShapeOf item = nullptr;  // the shape of the values in an optional, a list, an array or a map
  ShapeOf key = nullptr;   // the shape of the keys of a map
  const MemberShape* (*first_member)() = nullptr;
  std::size_t member_count = 0;
  // Optionals, lists and maps have these functions. Only a shape for reading has `clear` and `add`. `add` makes a new
  // item and lets `fill` set it, and `each` visits all items. The key is null except in a map.
  void (*clear)(void* all) = nullptr;
  void (*add)(void* all, Fill fill) = nullptr;
  void (*each)(const void* all, Visit visit) = nullptr;
  // kJson has both of these functions, and kText has `text`.
  std::string (*text)(const void* value) = nullptr;
  void (*parse)(void* value, std::string_view text) = nullptr;
  const std::type_info* type = nullptr;            // is set for kOther
  std::span<const EnumName> (*names)() = nullptr;  // is set for an enum: see ShapeUse
  std::int64_t unit = 0;   // the tick of a duration in nanoseconds; 0 unless that is a whole number
  bool is_window = false;  // the result of a window, whose first two members are the bounds
};

// Says what a shape is for, so that only the necessary code is compiled. kRead and kWrite refuse types that cannot be
// read or written. kDescribe is for dead letters, and accepts every type. kWriteNames is like kWrite. Only kRead and
// kWriteNames have the names of enums, which cost time to compile.
enum class ShapeUse : std::uint8_t { kRead, kWrite, kDescribe, kWriteNames };

template <class T, ShapeUse kUse>
const Shape& shape_of();

// A time point of the system clock whose tick is a whole number of nanoseconds.
template <class T>
concept SystemTime =
    kIs<T, std::chrono::time_point> && std::same_as<typename T::clock, std::chrono::system_clock> &&
    std::signed_integral<typename T::rep> && std::ratio_divide<typename T::period, std::nano>::den == 1;
// Recognises nlohmann::json without including its header.
template <class T>
concept JsonValue = requires(const T& value, std::string_view text) {
  T::error_handler_t::replace;
  { value.dump() } -> std::same_as<std::string>;
  { T::parse(text) } -> std::same_as<T>;
};

// Whether a tuple or pair has a reference. Such a part has no offset, so no shape can describe it.
template <class T>
inline constexpr bool kHasReferences = false;
template <template <class...> class Tuple, class... Parts>
inline constexpr bool kHasReferences<Tuple<Parts...>> = (std::is_reference_v<Parts> || ...);

// Returns the kind of T, or kOther if no format can hold it. Enums and durations count as numbers.
template <class T>
consteval Shape::Kind shape_kind() {
  using Is = Shape::Kind;
  if constexpr (std::is_enum_v<T>) {
    return std::is_signed_v<std::underlying_type_t<T>> ? Is::kSigned : Is::kUnsigned;
  } else if constexpr (kIsDuration<T>) {
    return shape_kind<typename T::rep>();
  } else if constexpr (std::is_arithmetic_v<T>) {
    if (sizeof(T) > sizeof(std::uint64_t)) return Is::kOther;
    if (std::is_floating_point_v<T>) return Is::kFloat;
    return std::is_same_v<T, bool>   ? Is::kBool
           : std::is_same_v<T, char> ? Is::kChar
           : std::is_signed_v<T>     ? Is::kSigned
                                     : Is::kUnsigned;
  } else if constexpr (!std::is_class_v<T>) {
    return Is::kOther;
  } else if constexpr (AnyDecimal<T>) {
    return Is::kDecimal;
  } else if constexpr (OwnedString<T> || std::is_same_v<T, std::chrono::year_month_day> || SystemTime<T>) {
    return OwnedString<T> ? Is::kString : SystemTime<T> ? Is::kTime : Is::kDate;
  } else if constexpr (kIs<T, std::optional> || kIsStdArray<T>) {
    return kIsStdArray<T> ? Is::kArray : Is::kOptional;
  } else if constexpr (kIs<T, std::tuple> || kIs<T, std::pair>) {
    return kHasReferences<T> ? Is::kOther : Is::kTuple;
  } else if constexpr (JsonValue<T> || PathLike<T> || std::is_same_v<T, std::string_view>) {
    return JsonValue<T> ? Is::kJson : Is::kText;
  } else if constexpr (MapLike<T>) {
    const Shape::Kind key = shape_kind<typename T::key_type>();
    return key == Is::kString || key == Is::kSigned || key == Is::kUnsigned || key == Is::kChar ? Is::kMap : Is::kOther;
  } else if constexpr (SetLike<T> || SequenceLike<T>) {
    return Is::kList;
  } else {
    return HasMemberNames<T> ? Is::kStruct : Is::kOther;
  }
}

// Whether a T fits into one cell of a CSV file.
template <class T>
inline constexpr bool kIsCell = shape_kind<T>() < Shape::Kind::kOptional;
template <class T>
inline constexpr bool kIsCell<std::optional<T>> = shape_kind<T>() < Shape::Kind::kOptional;

// Calls `visit` once, with all members of a struct or tuple as its arguments.
template <class T, class Visit>
auto visit_members(const T& value, const Visit& visit) {
  if constexpr (shape_kind<T>() == Shape::Kind::kTuple) {
    return detail::apply(visit, value);
  } else {
    return detail::visit_fields(value, visit);
  }
}
template <class T>
using MembersOf = typename decltype(detail::visit_members(std::declval<const T&>(), TupleTypeOf()))::type;
template <class T, std::size_t kIndex>
using MemberOf = std::remove_cvref_t<std::tuple_element_t<kIndex, MembersOf<T>>>;

template <class T, std::size_t kIndex>
std::string_view name_of_member() {
  if constexpr (shape_kind<T>() == Shape::Kind::kTuple) {
    return {};
  } else {
    return member_name_in(signature_with<T, member_address<T, kIndex>()>());
  }
}

// Returns the array of the members of T. Their offsets come from their addresses in `sample`, which is never read and
// so is not constructed.
template <class T, ShapeUse kUse, std::size_t... kIndex>
const MemberShape* members_of() {
  alignas(T) static char sample[sizeof(T)];
  using Members = std::array<MemberShape, sizeof...(kIndex)>;
  static const Members kMembers =
      detail::visit_members(*reinterpret_cast<const T*>(sample), [](const MemberOf<T, kIndex>&... members) {
        return Members{MemberShape{name_of_member<T, kIndex>(), &shape_of<MemberOf<T, kIndex>, kUse>,
                                   reinterpret_cast<const char*>(std::addressof(members)) - sample}...};
      });
  return kMembers.data();
}

// This function and the next are Shape::add and Shape::each for the container or optional T.
template <class T>
void add_item(void* to, Shape::Fill fill) {
  T& all = *static_cast<T*>(to);
  if constexpr (kIs<T, std::optional>) {
    fill(nullptr, &all.emplace());
  } else if constexpr (MapLike<T>) {
    std::pair<typename T::key_type, typename T::mapped_type> entry{};
    fill(&entry.first, &entry.second);
    all.insert_or_assign(std::move(entry.first), std::move(entry.second));
  } else {
    typename T::value_type item{};
    fill(nullptr, &item);
    all.insert(all.end(), std::move(item));
  }
}

template <class T>
void visit_items(const void* of, Shape::Visit visit) {
  const T& all = *static_cast<const T*>(of);
  if constexpr (kIs<T, std::optional>) {
    if (all) visit(nullptr, std::addressof(*all));
  } else if constexpr (MapLike<T>) {
    for (const auto& entry : all) visit(&entry.first, std::addressof(entry.second));
  } else {
    for (const typename T::value_type& item : all) visit(nullptr, std::addressof(item));
  }
}

// Fills the members of a Shape that its kind needs. A type that does not suit kUse is a compile error.
template <class T, ShapeUse kUse>
consteval Shape make_shape() {
  using Is = Shape::Kind;
  constexpr Shape::Kind kKind = shape_kind<T>();
  constexpr bool kFits =
      kUse == ShapeUse::kDescribe || (kKind != Is::kOther && (kKind != Is::kText || kUse != ShapeUse::kRead));
  static_assert(
      kFits,
      "this type cannot be in a CSV or JSON record. Use numbers, bool, std::string, time points, optional, "
      "containers, and structs without a constructor, base class, C array or bit-field: see penstock/formats.hpp");
  Shape shape{kKind, sizeof(T)};
  if constexpr (std::is_enum_v<T> && (kUse == ShapeUse::kRead || kUse == ShapeUse::kWriteNames)) {
    shape.names = &enum_names<T>;
  } else if constexpr (kIsDuration<T> && kKind != Is::kOther) {
    constexpr std::int64_t kSecond = std::nano::den;
    if constexpr (kSecond % T::period::den == 0 && T::period::num <= INT64_MAX / kSecond)
      shape.unit = kSecond / T::period::den * T::period::num;
  } else if constexpr (kIsCopiedText<T>) {
    static_assert(kUse != ShapeUse::kRead || T::kStringOffset == 0,
                  "a key that a node has copied cannot be read: use std::string");
    shape.count = T::kStringOffset;
  } else if constexpr (kKind == Is::kDecimal) {
    shape.count = T::kDecimalPlaces;
  } else if constexpr (kKind == Is::kTime) {
    shape.count = std::ratio_divide<typename T::period, std::nano>::num;
  } else if constexpr (kKind == Is::kArray) {
    shape = {kKind, sizeof(typename T::value_type), std::tuple_size_v<T>,
             &shape_of<std::remove_cv_t<typename T::value_type>, kUse>};
  } else if constexpr (kKind == Is::kOptional || kKind == Is::kList || kKind == Is::kMap) {
    if constexpr (kKind == Is::kMap) {
      shape.key = &shape_of<typename T::key_type, kUse>;
      shape.item = &shape_of<std::remove_cv_t<typename T::mapped_type>, kUse>;
    } else {
      shape.item = &shape_of<std::remove_cv_t<typename T::value_type>, kUse>;
    }
    shape.each = &visit_items<T>;
    if constexpr (kUse == ShapeUse::kRead) {
      shape.clear = [](void* all) { *static_cast<T*>(all) = T(); };
      shape.add = &add_item<T>;
    }
  } else if constexpr (kKind == Is::kStruct || kKind == Is::kTuple) {
    shape.is_window = kIs<T, WindowResult> || kIs<T, KeyedWindowResult>;
    shape.member_count = std::tuple_size_v<MembersOf<T>>;
    shape.first_member = []<std::size_t... kIndex>(std::index_sequence<kIndex...>) {
      return &members_of<T, kUse, kIndex...>;
    }(std::make_index_sequence<std::tuple_size_v<MembersOf<T>>>());
  } else if constexpr (kKind == Is::kJson) {
    shape.text = [](const void* value) {
      return static_cast<const T*>(value)->dump(-1, ' ', false, T::error_handler_t::replace);
    };
    shape.parse = [](void* value, std::string_view text) { *static_cast<T*>(value) = T::parse(text); };
  } else if constexpr (kKind == Is::kText) {
    shape.text = [](const void* value) { return std::string(*static_cast<const T*>(value)); };
  } else if constexpr (kKind == Is::kOther) {
    shape.type = &typeid(T);
  }
  return shape;
}

template <class T, ShapeUse kUse>
const Shape& shape_of() {
  static constexpr Shape kShape = make_shape<T, kUse>();
  return kShape;
}

}  // namespace penstock::detail
