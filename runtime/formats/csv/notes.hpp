// Lets a parser of CSV continue in the middle of a file.
#pragma once

#include <cstdint>
#include <string>

#include "runtime/formats/csv/columns.hpp"

namespace penstock::detail {

// State files contain it, so it must not change.
struct CsvNotes {
  std::string header;  // empty without one
  std::int32_t separator;
  std::uint64_t line;
  bool follows_return;
  bool is_overlong;
  bool skips_header;
  bool is_utf8;
  CsvColumns::Learned learned;
};

}  // namespace penstock::detail
