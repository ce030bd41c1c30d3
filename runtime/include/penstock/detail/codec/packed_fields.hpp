// A reference cannot refer to a bit-field, nor to a field that is not aligned because its struct is packed. So the codec
// works on copies of such fields. The struct has the same encoding as one with ordinary fields.
#pragma once

#include <array>
#include <cstddef>
#include <cstring>
#include <memory>
#include <tuple>
#include <type_traits>
#include <utility>

#include "penstock/detail/codec/aggregate.hpp"
#include "penstock/detail/codec/payload.hpp"

namespace penstock::detail {

template <class T>
using FieldTypes = decltype(detail::field_types(std::declval<T&>()));

// Whether an aggregate has bit-fields or packed fields. Only g++ refuses references to packed fields, and only for the
// attribute, so the alignment must tell the other cases.
template <class T, class... Field>
consteval bool has_packed_fields(Types<Field...> /*fields*/) {
  return ((alignof(Field) > alignof(T)) || ...) || !decltype(has_addressable_fields(std::declval<T&>()))::value;
}

// The copy of one field. A field such as a string cannot be copied as bytes, so it is used in its place.
template <class Field>
struct FieldCopy {
  static constexpr std::size_t kBytes = std::is_trivially_copyable_v<Field> ? sizeof(Field) : 0;

  Field& get() { return *static_cast<Field*>(address); }

  alignas(Field) std::array<std::byte, kBytes> bytes;
  void* address = bytes.data();
};

// Holds aligned copies of the fields of a T.
template <class T, class... Field>
class FieldCopies {
 public:
  // A const object may be in read-only memory, or in use by other threads, so nothing may be assigned to its fields.
  explicit FieldCopies(const T& value) {
    if constexpr (std::is_trivially_copyable_v<T>) {
      FieldCopy<T> whole;
      std::memcpy(whole.address, std::addressof(value), sizeof(T));
      detail::copy_fields(whole.get(), Load{this});
    } else {
      detail::visit_fields(value, [this](const auto&... field) {
        std::size_t number = 0;
        (Load{this}.memory(++number, std::addressof(field)), ...);
      });
    }
  }
  FieldCopies(const FieldCopies&) = delete;
  FieldCopies& operator=(const FieldCopies&) = delete;
  ~FieldCopies() = default;

  // Returns visit(copies...).
  template <class Visit>
  auto visit(const Visit& visit) {
    return std::apply([&](FieldCopy<Field>&... copy) { return visit(copy.get()...); }, copies_);
  }
  void store_in(T& value) { detail::copy_fields(value, Store{this}); }

 private:
  static constexpr std::array<std::size_t, sizeof...(Field)> kBytes{FieldCopy<Field>::kBytes...};

  struct Load {
    template <class Scalar>
    Scalar scalar(std::size_t number, Scalar value) const {
      std::memcpy(all->address_of(number), &value, sizeof value);
      return value;
    }
    void memory(std::size_t number, const void* field) const {
      if (kBytes[number - 1] == 0) {
        all->address_of(number) = const_cast<void*>(field);
      } else {
        std::memcpy(all->address_of(number), field, kBytes[number - 1]);
      }
    }
    FieldCopies* all;
  };
  struct Store {
    template <class Scalar>
    Scalar scalar(std::size_t number, Scalar /*old*/) const {
      return *static_cast<const Scalar*>(all->address_of(number));
    }
    void memory(std::size_t number, void* field) const {
      std::memcpy(field, all->address_of(number), kBytes[number - 1]);
    }
    FieldCopies* all;
  };

  void*& address_of(std::size_t number) {
    return *std::apply([](FieldCopy<Field>&... copy) { return std::array{&copy.address...}; }, copies_)[number - 1];
  }

  std::tuple<FieldCopy<Field>...> copies_;
};

// Returns visit(fields...) for an aggregate with bit-fields or packed fields. Unless it is const, it gets the changes.
template <class T, class Visit, class... Field>
auto visit_packed_fields(T& value, const Visit& visit, Types<Field...> /*fields*/) {
  FieldCopies<std::remove_const_t<T>, std::remove_cv_t<Field>...> copies(value);
  if constexpr (std::is_const_v<T>) {
    const LargeRuns::Noting none;  // An encoder must not keep the address of a copy.
    return copies.visit(visit);
  } else {
    const auto result = copies.visit(visit);
    copies.store_in(value);
    return result;
  }
}

}  // namespace penstock::detail
