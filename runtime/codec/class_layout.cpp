#include "penstock/detail/codec/class_layout.hpp"

#include <cxxabi.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <exception>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

#include "runtime/codec/type_names.hpp"

namespace penstock::detail {
namespace {

constexpr std::size_t kPointerBytes = sizeof(void*);

thread_local const void* object_in_codec = nullptr;

struct Subobject {
  const std::type_info* type;
  std::size_t offset;
};

struct Hierarchy {
  std::vector<Subobject> parts;  // the class itself, and all of its bases
  bool has_virtual_base = false;
};

const char* pointer_at(const char* address) {
  const char* pointer = nullptr;
  std::memcpy(static_cast<void*>(&pointer), address, sizeof pointer);
  return pointer;
}

// Only a real object tells the offset of a virtual base, so such a base is left out if `object` is null.
void add_subobjects(const std::type_info& type, const char* object, std::size_t offset, Hierarchy& out) {
  out.parts.push_back({&type, offset});
  if (typeid(type) == typeid(abi::__si_class_type_info)) {
    add_subobjects(*static_cast<const abi::__si_class_type_info&>(type).__base_type, object, offset, out);
  } else if (typeid(type) == typeid(abi::__vmi_class_type_info)) {
    const auto& info = static_cast<const abi::__vmi_class_type_info&>(type);
    for (const auto& base :
         std::span(static_cast<const abi::__base_class_type_info*>(info.__base_info), info.__base_count)) {
      std::ptrdiff_t distance = base.__offset();
      if (base.__is_virtual_p()) {
        out.has_virtual_base = true;
        if (object == nullptr) continue;
        std::memcpy(&distance, pointer_at(object + offset) + distance, sizeof distance);
      }
      add_subobjects(*base.__base_type, object, offset + static_cast<std::size_t>(distance), out);
    }
  }
}

Hierarchy hierarchy_of(const std::type_info& type, const void* object) {
  Hierarchy hierarchy;
  add_subobjects(type, static_cast<const char*>(object), 0, hierarchy);
  return hierarchy;
}

struct Covered {
  std::size_t offset;
  std::size_t size;
  std::size_t alignment;
};

// Returns the bytes that need no list: the pointers to virtual tables, and the bases that the receiver fills itself.
std::vector<Covered> covered_by_bases(const ClassLayout& layout, const char* object, const Hierarchy& hierarchy) {
  std::vector<Covered> covered;
  for (const auto& [type, offset] : hierarchy.parts) {
    if (*type == typeid(std::nested_exception) ||
        std::string_view(type->name()).starts_with("St23enable_shared_from_this")) {
      covered.push_back({offset, 2 * kPointerBytes, kPointerBytes});
    } else if ((layout.is_polymorphic || hierarchy.has_virtual_base) && offset + kPointerBytes <= layout.size) {
      // The tables of all bases of a class follow each other.
      constexpr std::uintptr_t kMostTableBytes = std::uintptr_t{1} << 20U;
      const auto first = reinterpret_cast<std::uintptr_t>(pointer_at(object));
      if (reinterpret_cast<std::uintptr_t>(pointer_at(object + offset)) - first < kMostTableBytes) {
        covered.push_back({offset, kPointerBytes, kPointerBytes});
      }
    }
  }
  return covered;
}

[[noreturn]] void refuse_class(const ClassLayout& layout, const std::string& why) {
  throw std::invalid_argument("an object of the class " + readable_type(layout.type->name()) +
                              " cannot be encoded, because " + why);
}

[[noreturn]] void refuse_gap(const ClassLayout& layout, std::size_t offset) {
  refuse_class(layout,
               "its PENSTOCK_CLASS lacks the member at byte " + std::to_string(offset) +
                   " or soon after: list all members, and give each base class with members its own PENSTOCK_CLASS");
}

}  // namespace

std::vector<unsigned char> bytes_that_constructor_writes(const std::type_info& type, std::size_t size,
                                                         std::size_t alignment, void (*construct)(void*),
                                                         void (*destroy)(void*)) {
  if (typeid(type) != typeid(abi::__class_type_info)) return {};
  std::vector<unsigned char> memory(size + alignment);
  void* address = memory.data();
  std::size_t space = memory.size();
  auto* const object = static_cast<unsigned char*>(std::align(alignment, size, address, space));
  std::vector<unsigned char> is_written(size, 0);
  for (const unsigned char filling : std::array<unsigned char, 2>{0, 0xFF}) {
    std::memset(object, filling, size);
    construct(object);
    for (std::size_t i = 0; i < size; ++i) is_written[i] |= static_cast<unsigned char>(object[i] ^ filling);
    destroy(object);
  }
  return is_written;
}

void require_all_members(const ClassLayout& layout, const void* object, std::span<const MemberPlace> members,
                         std::span<const unsigned char> data_mask) {
  const Hierarchy hierarchy = hierarchy_of(*layout.type, object);
  std::vector<Covered> covered = covered_by_bases(layout, static_cast<const char*>(object), hierarchy);
  for (const MemberPlace& member : members) {
    const std::size_t offset =
        reinterpret_cast<std::uintptr_t>(member.address) - reinterpret_cast<std::uintptr_t>(object);
    if (offset >= layout.size) {
      refuse_class(
          layout,
          "its PENSTOCK_CLASS lists a reference or a static member: store the value itself or a std::shared_ptr");
    }
    covered.push_back({offset, member.size, member.alignment});
  }
  std::ranges::sort(covered, {}, &Covered::offset);
  // More padding is possible after a base that is a plain C struct, and before a member with alignas.
  std::size_t alignment = 1;
  for (const Covered& each : covered) alignment = std::max(alignment, each.alignment);
  const bool may_have_plain_base =
      layout.is_polymorphic ? std::ranges::any_of(hierarchy.parts, &Subobject::offset) : hierarchy.parts.size() > 1;
  const std::size_t slack =
      may_have_plain_base || (alignment < layout.alignment && !covered.empty() && layout.alignment > kPointerBytes)
          ? layout.alignment
          : 1;
  covered.push_back({layout.data_size, 0, layout.may_be_plain && alignment == layout.alignment ? layout.alignment : 1});
  std::size_t end = 0;
  for (const Covered& each : covered) {
    if (each.offset >= end + std::max(each.alignment, slack)) refuse_gap(layout, end);
    end = std::max(end, each.offset + each.size);
  }
  // The mask is that of a whole object, and virtual bases lie elsewhere if `object` is a base itself.
  if (hierarchy.has_virtual_base) return;
  for (std::size_t offset = 0; offset < data_mask.size(); ++offset) {
    const auto contains = [offset](const Covered& each) { return offset - each.offset < each.size; };
    if (data_mask[offset] != 0 && std::ranges::none_of(covered, contains)) refuse_gap(layout, offset);
  }
}

void refuse_short_list(const ClassLayout& layout) {
  refuse_class(layout, "its PENSTOCK_CLASS lacks a member: list all members");
}

// The start of a virtual table, which is all that typeid and the sanitizers read.
struct Scaffold::TypeTag {
  std::ptrdiff_t offset_to_top;
  const std::type_info* type;
};

Scaffold::Scaffold(const ClassLayout& layout)
    : layout_(layout), memory_(layout.size + layout.alignment), address_(memory_.data()) {
  std::size_t space = memory_.size();
  std::align(layout.alignment, layout.size, address_, space);
  const Hierarchy hierarchy = hierarchy_of(*layout.type, nullptr);
  if (hierarchy.has_virtual_base) {
    refuse_class(layout, "it has a virtual base and no default constructor: add one, which may be private");
  }
  if (!layout.is_polymorphic) return;
  for (const auto& [type, offset] : hierarchy.parts) {
    if (offset + kPointerBytes <= layout.size) tags_.push_back({-static_cast<std::ptrdiff_t>(offset), layout.type});
  }
  write_tags();
}

Scaffold::~Scaffold() {
  for (auto member = constructed_.rbegin(); member != constructed_.rend(); ++member) member->destroy(member->address);
}

void Scaffold::write_tags() {
  for (const TypeTag& tag : tags_) {
    const void* const table = &tag + 1;
    std::memcpy(static_cast<char*>(address_) - tag.offset_to_top, static_cast<const void*>(&table), sizeof table);
  }
}

void Scaffold::fill(std::span<const MemberPlace> members) {
  require_all_members(layout_, address_, members);
  constructed_.reserve(members.size());
  for (const MemberPlace& member : members) {
    // A base and its derived class may both list a member.
    const auto is_same = [&](const MemberPlace& other) {
      return other.address == member.address && other.destroy == member.destroy;
    };
    if (std::ranges::any_of(constructed_, is_same)) continue;
    member.construct(member.address);
    constructed_.push_back(member);
  }
  // A standard exception among the bases has written its own table.
  if (tags_.empty()) return;
  tags_.erase(tags_.begin() + 1, tags_.end());
  write_tags();
}

void refuse_slicing(const std::type_info& whole, const std::type_info& part, const void* object) {
  if (object == object_in_codec) return;
  throw std::invalid_argument(
      "an object of the derived class " + readable_type(whole.name()) + " would be sliced to its base " +
      readable_type(part.name()) +
      ": pass it with its own type, or as a std::shared_ptr to the base with PENSTOCK_CLASS in the derived class");
}

InCodecOf::InCodecOf(const void* object) : before_(std::exchange(object_in_codec, object)) {}

InCodecOf::~InCodecOf() { object_in_codec = before_; }

}  // namespace penstock::detail
