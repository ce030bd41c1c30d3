// Implements RecordError, and RecordOrigin::error() of record_origin.hpp, which composes its message.
#include "penstock/formats/record_error.hpp"

#include <utility>

#include "runtime/formats/names.hpp"
#include "runtime/formats/record_origin.hpp"

namespace penstock {

RecordError::RecordError(const std::string& message, std::string record, std::string file, std::uint64_t line,
                         std::string column)
    : BadRecord(message, std::move(record)), file_(std::move(file)), line_(line), column_(std::move(column)) {}

RecordError detail::RecordOrigin::error(std::uint64_t line, std::string_view record, const std::string& column,
                                        const std::string& why) const {
  std::string where = line > 0 ? "line " + std::to_string(line) : "";
  if (!column.empty()) where += (line > 0 ? ", " : "") + std::string(part) + " " + quoted_start(column);
  const std::string text = column.empty() ? why + ": " + quoted_start(record) : why;
  return {subject + ": " + (where.empty() ? "" : where + ": ") + text, std::string(record), file, line, column};
}

}  // namespace penstock
