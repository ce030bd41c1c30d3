// Writes rows for COPY, and reads numbers, in the binary format of PostgreSQL. persist() stores its snapshots
// (pages.hpp) and the mail of exchanges (mail.hpp) in this format, because their bytes need no escaping in it. See
// "Binary Format" under COPY in PostgreSQL's manual.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace penstock::postgres {

inline void add_big_endian(std::string& to, std::uint64_t number, unsigned bytes) {
  while (bytes-- > 0) to += static_cast<char>(number >> (8 * bytes));
}

inline std::uint64_t from_big_endian(std::string_view bytes) {
  std::uint64_t number = 0;
  for (const char byte : bytes) number = number << 8U | static_cast<unsigned char>(byte);
  return number;
}

// Begins a row, after the header of COPY if `rows` is empty. Add its cells next, and kEndOfBinaryRows after all rows.
inline void begin_binary_row(std::string& rows, unsigned columns) {
  constexpr std::string_view kCopyHeader("PGCOPY\n\377\r\n\0\0\0\0\0\0\0\0\0", 19);
  if (rows.empty()) rows = kCopyHeader;
  add_big_endian(rows, columns, 2);
}

inline void add_binary_cell(std::string& rows, std::uint64_t number, unsigned bytes) {
  add_big_endian(rows, bytes, 4);
  add_big_endian(rows, number, bytes);
}

inline void add_binary_cell(std::string& rows, std::string_view bytes) {
  add_big_endian(rows, bytes.size(), 4);
  rows += bytes;
}

inline constexpr const char* kEndOfBinaryRows = "\377\377";

}  // namespace penstock::postgres
