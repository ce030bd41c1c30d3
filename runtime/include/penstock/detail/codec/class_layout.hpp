// Compares the listed members of a class with its size, to find a member that the list has forgotten. It also builds the
// scaffold from which blank.hpp makes an object of a class without a default constructor. Both rely on the Itanium C++ ABI.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <typeinfo>
#include <vector>

#include "penstock/detail/export.hpp"

namespace penstock::detail {

struct ClassLayout {
  const std::type_info* type;
  std::size_t size;
  std::size_t data_size;
  std::size_t alignment;
  bool is_polymorphic;
  bool may_be_plain;  // The data size of a plain C struct includes the padding at its end.
};

struct MemberPlace {
  void* address;
  std::size_t size;
  std::size_t alignment;
  // Only a Scaffold needs these.
  void (*construct)(void* address) = nullptr;
  void (*destroy)(void* address) = nullptr;
};

// Throws std::invalid_argument if `object` has data outside of these members, or if one of them is a reference. Without
// the result of data_mask(), a small member can hide where padding is possible.
PENSTOCK_EXPORT void require_all_members(const ClassLayout& layout, const void* object,
                                         std::span<const MemberPlace> members,
                                         std::span<const unsigned char> data_mask = {});

// Makes the result of data_mask() from the default constructor. It is empty for a class with a base, because the
// initialisation of a base may clear its padding.
PENSTOCK_EXPORT std::vector<unsigned char> bytes_that_constructor_writes(const std::type_info& type, std::size_t size,
                                                                         std::size_t alignment,
                                                                         void (*construct)(void*),
                                                                         void (*destroy)(void*));

// Throws std::invalid_argument, because PENSTOCK_CLASS lists fewer members than the class has.
[[noreturn]] PENSTOCK_EXPORT void refuse_short_list(const ClassLayout& layout);

// Memory with the layout of a class, in which all members are constructed although no constructor of the class has run.
// It serves only as the argument of the move constructor, which makes a real object of it.
class PENSTOCK_EXPORT Scaffold {
 public:
  // Throws std::invalid_argument if the class has a virtual base.
  explicit Scaffold(const ClassLayout& layout);
  Scaffold(const Scaffold&) = delete;
  Scaffold& operator=(const Scaffold&) = delete;
  ~Scaffold();

  void* address() const { return address_; }
  // Constructs the members. Throws as require_all_members() does.
  void fill(std::span<const MemberPlace> members);

 private:
  struct TypeTag;
  void write_tags();

  const ClassLayout layout_;
  std::vector<char> memory_;
  void* address_;
  std::vector<TypeTag> tags_;
  std::vector<MemberPlace> constructed_;
};

// Throws std::invalid_argument, because an object of the class `whole` would be encoded only as its base `part`. It does
// not throw within the Codec of that object, which may well encode its base.
PENSTOCK_EXPORT void refuse_slicing(const std::type_info& whole, const std::type_info& part, const void* object);

// While it exists, this thread runs the Codec of a polymorphic object.
class PENSTOCK_EXPORT InCodecOf {
 public:
  explicit InCodecOf(const void* object);
  InCodecOf(const InCodecOf&) = delete;
  InCodecOf& operator=(const InCodecOf&) = delete;
  ~InCodecOf();

 private:
  const void* const before_;
};

// Returns the address of the whole object of which `value` may be a base.
template <class T>
const void* whole_object(const T& value) {
  if constexpr (std::is_polymorphic_v<T>) {
    return dynamic_cast<const void*>(std::addressof(value));
  } else {
    return std::addressof(value);
  }
}

// Returns its argument. Throws std::invalid_argument if that is only the base of an object.
template <class T>
const T& unsliced(const T& value) {
  if constexpr (std::is_polymorphic_v<T>) {
    if (typeid(value) != typeid(T)) refuse_slicing(typeid(value), typeid(T), detail::whole_object(value));
  }
  return value;
}

}  // namespace penstock::detail
