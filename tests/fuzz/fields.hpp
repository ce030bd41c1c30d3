// An input with several parts is a list of fields in the encoding of protobuf. So one mutator can change the list and
// the messages in it, and keep all lengths valid.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace penstock::fuzz {

struct Field {
  enum class Type : std::uint8_t { kNumber = 0, kDouble = 1, kBytes = 2 };

  Field(std::uint32_t its_id, std::uint64_t its_number = 0) : id(its_id), number(its_number) {}
  Field(std::uint32_t its_id, std::string its_bytes) : id(its_id), type(Type::kBytes), bytes(std::move(its_bytes)) {}

  std::uint32_t id;
  Type type = Type::kNumber;
  std::uint64_t number = 0;
  std::string bytes;  // also of a double
};
using Fields = std::vector<Field>;

inline void write_varint(std::uint64_t number, std::string& to) {
  for (; number >= 0x80; number >>= 7) to.push_back(static_cast<char>(number | 0x80));
  to.push_back(static_cast<char>(number));
}

inline bool read_varint(std::string_view& from, std::uint64_t& number) {
  number = 0;
  for (unsigned shift = 0; shift < 64 && !from.empty(); shift += 7) {
    const auto byte = static_cast<unsigned char>(from.front());
    from.remove_prefix(1);
    number |= std::uint64_t{byte & 0x7FU} << shift;
    if (byte < 0x80) return true;
  }
  return false;
}

inline std::string bytes_of(const Fields& fields) {
  std::string bytes;
  for (const Field& field : fields) {
    write_varint(std::uint64_t{field.id} << 3 | static_cast<unsigned>(field.type), bytes);
    if (field.type == Field::Type::kNumber) write_varint(field.number, bytes);
    if (field.type == Field::Type::kBytes) write_varint(field.bytes.size(), bytes);
    bytes += field.bytes;
  }
  return bytes;
}

// Returns the fields before the first invalid one.
inline Fields fields_of(std::string_view bytes) {
  Fields fields;
  for (std::uint64_t tag = 0; read_varint(bytes, tag) && tag >= 8 && (tag & 7) <= 2;) {
    Field field(static_cast<std::uint32_t>(tag >> 3));
    field.type = static_cast<Field::Type>(tag & 7);
    std::uint64_t size = field.type == Field::Type::kDouble ? sizeof(double) : 0;
    if (field.type == Field::Type::kNumber && !read_varint(bytes, field.number)) break;
    if (field.type == Field::Type::kBytes && !read_varint(bytes, size)) break;
    if (size > bytes.size()) break;
    field.bytes = bytes.substr(0, size);
    bytes.remove_prefix(size);
    fields.push_back(std::move(field));
  }
  return fields;
}

}  // namespace penstock::fuzz
