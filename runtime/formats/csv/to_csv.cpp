#include "penstock/formats/to_csv.hpp"

#include <algorithm>
#include <string_view>
#include <vector>

#include "penstock/detail/utf8.hpp"
#include "runtime/formats/cells.hpp"
#include "runtime/formats/csv/separator.hpp"
#include "runtime/formats/numbers.hpp"

namespace penstock::detail {
namespace {

class CsvWriter {
 public:
  CsvWriter(CsvMembers members, ToCsvOptions options) : members_(std::move(members)), options_(std::move(options)) {}

  std::string header() const {
    std::vector<std::string> names;
    for (const CsvMember& member : members_) names.push_back(member.name);
    std::string line;
    write_cells(names, line);
    return line;
  }

  void operator()(const void* record, std::string& line) const {
    if (members_.empty()) return write_cells(*static_cast<const std::vector<std::string>*>(record), line);
    for (const CsvMember& member : members_) {
      if (&member != &members_.front()) line += options_.separator;
      const Shape& shape = member.shape();
      const char* const value = static_cast<const char*>(record) + member.offset;
      if (shape.kind != Shape::Kind::kOptional) {
        write_value(shape, value, false, line);
      } else {
        shape.each(value, [&](const void*, const void* item) { write_value(shape.item(), item, true, line); });
      }
    }
    if (line.size() < members_.size()) mark_as_record(line);
  }

 private:
  void write_cells(const std::vector<std::string>& cells, std::string& line) const {
    for (const std::string& cell : cells) {
      if (&cell != &cells.front()) line += options_.separator;
      write_text(cell, cells.size() == 1, line);
    }
  }

  void write_value(const Shape& shape, const void* value, bool is_optional, std::string& line) const {
    std::string text;
    write_cell(shape, value, text);
    if (is_text(shape)) return write_text(text, is_optional, line);
    if (shape.kind == Shape::Kind::kFloat) {
      if ((options_.separator != ',' || options_.decimal == ',') && is_ambiguous_number(text)) text += '0';
      std::ranges::replace(text, '.', options_.decimal);
    }
    line += text.find(options_.separator) == std::string::npos ? text : '"' + text + '"';
  }

  // All usual separators get quotes, because a spreadsheet may split the row at another one.
  void write_text(std::string_view text, bool quotes_empty, std::string& line) const {
    if (!is_utf8(text)) return write_text(valid_utf8(text), quotes_empty, line);
    const bool has_guard = options_.guard_formulas && needs_guard(text);
    const bool has_quotes = text.empty() ? quotes_empty
                                         : has_guard || text.find_first_of("\",;|\t\r\n") != std::string_view::npos ||
                                               text.find(options_.separator) != std::string_view::npos ||
                                               text.front() == ' ' || text.back() == ' ' ||
                                               text.starts_with("\xEF\xBB\xBF") || text.starts_with("sep=");
    if (!has_quotes) return static_cast<void>(line += text);
    line += has_guard ? "\"'" : "\"";
    for (const char c : text) line.append(c == '"' ? 2 : 1, c);
    line += '"';
  }

  // A reader skips a row that has only separators. In an optional string, "" would be a value.
  void mark_as_record(std::string& line) const {
    const auto member = std::ranges::find_if(members_, [](const CsvMember& each) {
      return each.shape().kind != Shape::Kind::kOptional || each.shape().item().kind != Shape::Kind::kString;
    });
    if (member != members_.end()) line.insert(static_cast<std::size_t>(member - members_.begin()), "\"\"");
  }

  CsvMembers members_;
  ToCsvOptions options_;
};

}  // namespace

RecordFile::Setup csv_file(const std::string& path, CsvMembers members, const ToCsvOptions& options) {
  check_separator("to_csv()", options.separator);
  check_decimal("to_csv()", options.decimal);
  if (options.end_of_line != "\n" && options.end_of_line != "\r\n")
    throw Error(R"(to_csv(): end_of_line must be "\n" or "\r\n")");
  const CsvWriter writer(std::move(members), options);
  return {"to_csv",
          path,
          options.truncate,
          options.buffer_bytes,
          writer,
          options.end_of_line,
          options.header ? writer.header() : "",
          options.byte_order_mark};
}

}  // namespace penstock::detail
