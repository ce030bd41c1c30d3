// FileNameMember: the member of a record that gets the path of its file.
//
// Write it as {.file_name = &Payment::file}. The member must be a std::string, and the source does not look for it in the file.
// The path begins like the source's own, as in "in/2026/03.csv" for "in/**/*.csv".
//
// Errors: the source throws Error if the member belongs to another type than its records.
#pragma once

#include <bit>
#include <cstddef>
#include <string>
#include <typeinfo>

namespace penstock {

// A pointer to a std::string member of any type, or none.
struct FileNameMember {
  FileNameMember() = default;
  // A pointer to a data member is its offset, and -1 if it is null: see the Itanium C++ ABI, section 2.3.1.
  template <class T>
  FileNameMember(std::string T::*member) : offset(std::bit_cast<std::ptrdiff_t>(member)), owner(&typeid(T)) {}

  // Sets the member, if there is one.
  void set(void* record, const std::string& path) const {
    if (offset >= 0) *reinterpret_cast<std::string*>(static_cast<char*>(record) + offset) = path;
  }

  // The offset of the member in its record in bytes, or -1 if there is no member.
  std::ptrdiff_t offset = -1;
  // The type of the record.
  const std::type_info* owner = nullptr;
};

}  // namespace penstock
