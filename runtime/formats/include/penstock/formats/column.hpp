// Column<T> and Key<T>: give a member of T another name in a CSV file or in JSON, and its own spelling.
//
// Write them as {"Betrag (EUR)", &Booking::amount}, or as {"booked", &Booking::day, {.time_format = "%Y-%j"}}.
#pragma once

#include <bit>
#include <cstddef>
#include <initializer_list>
#include <span>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "penstock/detail/formats/shape.hpp"
#include "penstock/formats/times.hpp"
#include "penstock/interval.hpp"

namespace penstock {

// The spelling of one column or key, for reading. Each default is the option of the source.
struct ColumnOptions {
  // The decimal mark, '.' or ','.
  char decimal = '\0';
  // The order of the parts of a date. These four options are described in times.hpp.
  DateOrder date_order = DateOrder::kDetect;
  // The spelling of times, in the notation of strptime().
  std::string time_format = {};
  // The zone of times without an offset.
  std::string time_zone = {};
  // The unit of times that are numbers.
  Interval time_unit = {};
};

namespace detail {

// A member of a record, with the name of its column or key and its own spelling.
struct CsvMember {
  std::string name;
  ShapeOf shape;
  std::ptrdiff_t offset;
  bool is_expected = true;  // whether the file should have a column for it
  ColumnOptions options = {};
};
using CsvMembers = std::vector<CsvMember>;
void add_csv_member(CsvMembers& members, const MemberShape& member, ShapeOf shape, bool is_expected);

// Stops the compilation with a helpful message unless a member of type M fits into one cell.
template <class M>
consteval bool check_cell() {
  static_assert(kIsCell<M>,
                "a cell of a CSV file can be a number, bool, std::string, a time point, or a std::optional of these. "
                "List the other members as columns, or use JSON Lines");
  return kIsCell<M>;
}

}  // namespace detail

// The name of a key in JSON, and a pointer to a member.
template <class T>
struct Key {
  template <class M, class Owner>
    requires std::is_base_of_v<Owner, T>
  Key(std::string name, M Owner::*pointer, ColumnOptions options = {})
      // A pointer to a data member is its offset: see the Itanium C++ ABI, section 2.3.1.
      : member{std::move(name), &detail::shape_of<M, detail::ShapeUse::kRead>,
               std::bit_cast<std::ptrdiff_t>(static_cast<M T::*>(pointer)), true, std::move(options)} {}

  detail::CsvMember member;
};

// The name of a column, and a pointer to a member that fits into a cell.
template <class T>
struct Column : Key<T> {
  template <class M, class Owner>
    requires(std::is_base_of_v<Owner, T> && detail::check_cell<M>())
  Column(std::string name, M Owner::*pointer, ColumnOptions options = {})
      : Key<T>(std::move(name), pointer, std::move(options)) {}
};

namespace detail {

template <class T>
inline constexpr bool kIsRowOfCells = std::is_same_v<T, std::vector<std::string>>;

// Returns the members of T that fit into a cell. With kAll, a member that does not fit is a compile error, and the file
// is expected to have a column for each member.
template <class T, bool kAll>
CsvMembers csv_members_of() {
  CsvMembers members;
  if constexpr (shape_kind<T>() == Shape::Kind::kStruct) {
    const MemberShape* const shapes = shape_of<T, ShapeUse::kDescribe>().first_member();
    const auto add = [&]<std::size_t kIndex, class M>() {
      if constexpr (kAll) static_cast<void>(check_cell<M>());
      if constexpr (kIsCell<M>) add_csv_member(members, shapes[kIndex], &shape_of<M, ShapeUse::kRead>, kAll);
    };
    [&]<std::size_t... kIndex>(std::index_sequence<kIndex...>) {
      (add.template operator()<kIndex, MemberOf<T, kIndex>>(), ...);
    }(std::make_index_sequence<field_count<T>()>());
  } else {
    static_assert(!kAll || kIsRowOfCells<T>,
                  "a row of a CSV file must be a std::vector<std::string>, or a struct without a constructor, base "
                  "class, C array or bit-field. For other classes, list their members as columns");
  }
  return members;
}

// Returns the members of the user's list of Column or Key objects.
template <class Named>
CsvMembers csv_members_of(std::initializer_list<Named> columns) {
  CsvMembers members;
  for (const Named& column : columns) members.push_back(column.member);
  return members;
}

}  // namespace detail
}  // namespace penstock
