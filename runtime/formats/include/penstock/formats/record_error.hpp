// RecordError: why a row of a CSV file, a line of a JSON Lines file or a JSON text could not be read.
#pragma once

#include <cstdint>
#include <string>

#include "penstock/detail/sources/file_source.hpp"

namespace penstock {

// An Error whose message names the file, the line, the column and the text. record() returns the whole row or line.
class RecordError : public detail::BadRecord {
 public:
  RecordError(const std::string& message, std::string record, std::string file, std::uint64_t line, std::string column);

  // The path of the file. Empty for parse_json().
  const std::string& file() const { return file_; }
  // The line where the record begins, counted from 1. It is 0 for parse_json().
  std::uint64_t line() const override { return line_; }
  // The name of the column, or a path in JSON such as "items[2].price". Empty if the whole record is invalid.
  const std::string& column() const { return column_; }

 private:
  std::string file_;
  std::uint64_t line_;
  std::string column_;
};

}  // namespace penstock
