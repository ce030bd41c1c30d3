// Column<T>: gives a member of T another name in a CSV file, such as {"Betrag (EUR)", &Booking::amount}.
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

namespace penstock {
namespace detail {

struct CsvMember {
  std::string name;
  ShapeOf shape;
  std::ptrdiff_t offset;
  bool is_expected = true;  // whether the file should have a column for it
};
using CsvMembers = std::vector<CsvMember>;

template <class M>
consteval bool check_cell() {
  static_assert(kIsCell<M>,
                "a cell of a CSV file can be a number, bool, std::string, a time point, or a std::optional of these. "
                "List the other members as columns, or use JSON Lines");
  return kIsCell<M>;
}

}  // namespace detail

// A name and a pointer to a member.
template <class T>
struct Column {
  template <class M, class Owner>
    requires(std::is_base_of_v<Owner, T> && detail::check_cell<M>())
  Column(std::string name, M Owner::*pointer)
      // A pointer to a data member is its offset: see the Itanium C++ ABI, section 2.3.1.
      : member{std::move(name), &detail::shape_of<M, detail::ShapeUse::kRead>,
               std::bit_cast<std::ptrdiff_t>(static_cast<M T::*>(pointer))} {}

  detail::CsvMember member;
};

namespace detail {

template <class T>
inline constexpr bool kIsRowOfCells = std::is_same_v<T, std::vector<std::string>>;

// The members that fit into a cell. With kAll, any other member is an error.
template <class T, bool kAll>
CsvMembers csv_members_of() {
  CsvMembers members;
  if constexpr (shape_kind<T>() == Shape::Kind::kStruct) {
    const auto shapes = shape_of<T, ShapeUse::kDescribe>().members();
    const auto add = [&]<std::size_t kIndex, class M>() {
      if constexpr (kAll) static_cast<void>(check_cell<M>());
      if constexpr (kIsCell<M>) {
        members.push_back(
            {std::string(shapes[kIndex].name), &shape_of<M, ShapeUse::kRead>, shapes[kIndex].offset, kAll});
      }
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

template <class T>
CsvMembers csv_members_of(std::initializer_list<Column<T>> columns) {
  CsvMembers members;
  for (const Column<T>& column : columns) members.push_back(column.member);
  return members;
}

}  // namespace detail
}  // namespace penstock
