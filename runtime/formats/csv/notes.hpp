// The state with which a parser of CSV continues in the middle of a file, after a restart or on a worker.
#pragma once

#include <cstdint>
#include <string>

#include "runtime/formats/csv/columns.hpp"

namespace penstock::detail {

// The notes of a FileParser::Place for CSV. State files contain this struct, so it must not change.
struct CsvNotes {
  std::string header;  // empty if the file has no header
  std::int32_t separator;
  std::uint64_t line;
  bool follows_return;
  bool is_overlong;
  bool skips_header;
  bool is_utf8;
  CsvColumns::Learned learned;
};

}  // namespace penstock::detail
