// Turns the records of to_csv() into lines of text, in the client or on a worker. from_csv() must read the same values
// back, and a spreadsheet must not run a text as a formula. So a text such as =1+2 gets a *guard*, which is an
// apostrophe before it. With the option keep_text, a text such as 007 is written as the formula ="007", so that a
// spreadsheet keeps its zeros.
#include "penstock/formats/to_csv.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/strings/match.h"
#include "penstock/detail/utf8.hpp"
#include "runtime/formats/cells.hpp"
#include "runtime/formats/csv/separator.hpp"
#include "runtime/formats/json/invalid_texts.hpp"
#include "runtime/formats/numbers.hpp"
#include "runtime/formats/sent_settings.hpp"
#include "runtime/formats/times.hpp"

namespace penstock::detail {
namespace {

constexpr std::size_t kExactDigits = 15;        // the digits that a spreadsheet keeps of a number
constexpr std::size_t kLongestInFormula = 255;  // the longest text that Excel takes in a formula

constexpr std::string_view kSignsOfNumbers = "0123456789.,eE+-%$() ";  // all characters that a number may have
constexpr std::string_view kQuotedSigns = "\",;|\t\r\n";               // a text with one of them needs quotes

bool has_digit(std::string_view text) {
  return std::ranges::any_of(text, [](char c) { return c >= '0' && c <= '9'; });
}

// Whether a reader could take a text of kSignsOfNumbers for a number. A minus must begin the text or its exponent, so
// 2026-03-04 is no number.
bool has_order_of_number(std::string_view text) {
  const auto exponent = std::ranges::find_if(text, [](char c) { return c == 'e' || c == 'E'; });
  if (exponent == text.begin() || !has_digit(text)) return false;
  const std::size_t minus = text.rfind('-');
  return minus == std::string_view::npos || minus == 0 || exponent == text.begin() + (minus - 1);
}

// Whether a spreadsheet shows this number unchanged: it has no leading zero, and not too many digits. Records that are
// vectors of cells have their numbers as texts, and these need no quotes if they are plain.
bool is_plain_number(std::string_view text) {
  if (text.starts_with('-')) text.remove_prefix(1);
  return text.size() <= kExactDigits && text.find_first_not_of("0123456789.") == std::string_view::npos &&
         (!text.starts_with('0') || text.size() == 1 || text[1] == '.');
}

// Whether the option keep_text writes this text as a formula. A spreadsheet might convert any text with a digit, such
// as 3/4 or MAR1, and true and false. But a formula cannot hold a long text, a quote or a line break.
bool may_be_converted(std::string_view text) {
  const absl::string_view word(text.data(), text.size());
  return (has_digit(text) || absl::EqualsIgnoreCase(word, "true") || absl::EqualsIgnoreCase(word, "false")) &&
         text.size() <= kLongestInFormula && text.find_first_of("\"\r\n") == std::string_view::npos;
}

// Returns no value for an unknown name.
std::optional<absl::TimeZone> zone_of_csv(const ToCsvOptions& options) {
  absl::TimeZone zone = absl::UTCTimeZone();
  if (!options.time_zone.empty() && !absl::LoadTimeZone(options.time_zone, &zone)) return std::nullopt;
  return zone;
}

// Appends the line of one record, without its line end. Without members, the records are vectors of strings. Not
// thread-safe, so each user has its own copy.
class CsvWriter {
 public:
  CsvWriter(CsvMembers members, ToCsvOptions options, absl::TimeZone zone)
      : members_(std::move(members)),
        options_(std::move(options)),
        zone_(zone),
        has_zone_(zone != absl::UTCTimeZone()) {
    for (std::size_t code = 0; code < classes_.size(); ++code) {
      const auto c = static_cast<char>(code);
      if (kSignsOfNumbers.find(c) == std::string_view::npos) classes_[code] |= kNotInNumber;
      if (kQuotedSigns.find(c) != std::string_view::npos || c == options_.separator) classes_[code] |= kQuoted;
      if (c == kCtrlZ || c == '"' || c == '=' || options_.keep_text) classes_[code] |= kRare;
      if (code >= 0x80) classes_[code] |= kNotAscii;
      if (std::string_view("' +-@\t\r\n#\xEF").find(c) != std::string_view::npos) classes_[code] |= kRareAtStart;
    }
  }

  std::string header() const {
    std::string line;
    for (const CsvMember& member : members_) {
      if (&member != &members_.front()) line += options_.separator;
      write_text(member.name, members_.size() == 1 && member.name.empty(), line);
    }
    return line;
  }

  void operator()(const void* record, std::string& line) try {
    begin_ = line.size();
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
    if (line.size() - begin_ < members_.size()) mark_as_record(line);  // the row has only separators
  } catch (const Error&) {
    line.resize(begin_);
    throw;
  }

 private:
  // classes_ has these bits for each value of a byte. A text with a kQuoted byte needs quotes. A text needs the full
  // rules of write_string() if it has a kRare byte, or begins with a kRareAtStart byte.
  static constexpr std::uint8_t kNotInNumber = 1;
  static constexpr std::uint8_t kQuoted = 2;
  static constexpr std::uint8_t kRare = 4;
  static constexpr std::uint8_t kRareAtStart = 8;
  static constexpr std::uint8_t kNotAscii = 16;

  void write_cells(const std::vector<std::string>& cells, std::string& line) const {
    for (const std::string& cell : cells) {
      if (&cell != &cells.front()) line += options_.separator;
      write_string(cell, cells.size() == 1, line);
    }
  }

  // Whether commas stand between the cells, so that a reader rightly takes a point for the decimal mark.
  bool implies_points() const { return options_.separator == ',' && options_.decimal == '.' && members_.size() > 1; }

  void write_value(const Shape& shape, const void* value, bool is_optional, std::string& line) const {
    if (shape.kind == Shape::Kind::kString) return write_string(shape.string_in(value), is_optional, line);
    const bool is_local_time = has_zone_ && shape.kind == Shape::Kind::kTime;
    // With the usual options, a number, bool or time needs no change and goes directly into the line.
    if (implies_points() && !options_.keep_text && !is_text(shape) && !is_local_time)
      return write_cell(shape, value, line);
    std::string text;
    if (is_local_time) {
      write_local_time(shape, value, zone_, text);
    } else {
      write_cell(shape, value, text);
    }
    if (is_text(shape)) return write_string(text, is_optional, line);
    const bool is_integer = shape.kind == Shape::Kind::kSigned || shape.kind == Shape::Kind::kUnsigned;
    if (options_.keep_text && is_integer && !is_plain_number(text)) return write_formula(text, line);
    if (has_fractions(shape)) {
      // 1.234 could be read as a thousand here, but 1.2340 cannot.
      if (!implies_points() && is_ambiguous_number(text)) text += '0';
      std::ranges::replace(text, '.', options_.decimal);
    }
    line += text.find(options_.separator) == std::string::npos ? text : '"' + text + '"';
  }

  // Writes ="text" as a quoted cell, in which the formula's own quotes are doubled.
  static void write_formula(std::string_view text, std::string& line) {
    line.append(R"("="")").append(text).append(R"(""")");
  }

  // Whether a text of kSignsOfNumbers needs quotes, so that no reader takes it for a number.
  bool is_quoted_as_number(std::string_view text) const {
    return has_order_of_number(text) && !(members_.empty() && is_plain_number(text));
  }

  // Writes most texts after one pass over their bytes. Returns false if the text needs the rules of write_string().
  bool write_usual_string(std::string_view text, std::string& line) const {
    unsigned all = 0;
    for (const char c : text) all |= classes_[static_cast<unsigned char>(c)];
    if (text.empty() || (all & kRare) != 0 || text.back() == ' ' ||
        (classes_[static_cast<unsigned char>(text.front())] & kRareAtStart) != 0 ||
        ((all & kNotAscii) != 0 && !is_utf8(text)))
      return false;
    const bool has_quotes = (all & kQuoted) != 0 || ((all & kNotInNumber) == 0 && is_quoted_as_number(text));
    if (has_quotes) line += '"';
    line += text;
    if (has_quotes) line += '"';
    return true;
  }

  // Writes the cell of a text. `quotes_empty` writes an empty text as "", where an empty cell would mean no value or no
  // row. A text gets quotes if a reader could take it for a number, a comment (#) or the end of the file (Ctrl-Z).
  void write_string(std::string_view text, bool quotes_empty, std::string& line) const {
    if (write_usual_string(text, line)) return;
    if (!is_utf8(text)) refuse_invalid_text("a cell", text);
    if (options_.keep_text && may_be_converted(text)) return write_formula(text, line);
    const bool needs_quotes =
        text.empty()
            ? quotes_empty
            : (text.find_first_not_of(kSignsOfNumbers) == std::string_view::npos && is_quoted_as_number(text)) ||
                  (line.size() == begin_ && text.front() == '#') || text.find(kCtrlZ) != std::string_view::npos;
    write_text(text, needs_quotes, line);
  }

  // Writes a text, with its guard and quotes if it needs them. A text with any usual separator gets quotes, because a
  // spreadsheet may split the row at another separator than ours.
  void write_text(std::string_view text, bool needs_quotes, std::string& line) const {
    if (!is_utf8(text)) refuse_invalid_text("to_csv(): the name of a column", text);
    const bool has_guard = options_.guard_formulas && needs_guard(text);
    // A reader would drop spaces at the ends and a byte order mark, and would take "sep=" for Excel's first line.
    const bool has_quotes = text.empty() || needs_quotes
                                ? needs_quotes
                                : has_guard || text.find_first_of(kQuotedSigns) != std::string_view::npos ||
                                      text.find(options_.separator) != std::string_view::npos || text.front() == ' ' ||
                                      text.back() == ' ' || text.starts_with("\xEF\xBB\xBF") ||
                                      text.starts_with("sep=");
    if (!has_quotes) return static_cast<void>(line += text);
    line += has_guard ? "\"'" : "\"";
    for (const char c : text) line.append(c == '"' ? 2 : 1, c);
    line += '"';
  }

  // A reader skips a row that has only separators, so one cell gets "". That cell must not be an optional string, where
  // "" would be a value.
  void mark_as_record(std::string& line) const {
    const auto member = std::ranges::find_if(members_, [](const CsvMember& each) {
      return each.shape().kind != Shape::Kind::kOptional || each.shape().item().kind != Shape::Kind::kString;
    });
    if (member != members_.end()) line.insert(begin_ + static_cast<std::size_t>(member - members_.begin()), "\"\"");
  }

  CsvMembers members_;
  ToCsvOptions options_;
  absl::TimeZone zone_;
  bool has_zone_;
  std::array<std::uint8_t, 256> classes_{};
  std::size_t begin_ = 0;  // the start of the present row, which may follow others in the output
};

// Encodes or decodes the arguments that a worker needs to make the same CsvWriter.
bool send_csv_writer(SentSettings sent, CsvMembers& members, ToCsvOptions& options) {
  // The binding names all options, so a new option causes a compile error here and cannot be forgotten.
  auto& [truncate, header, separator, decimal, guard_formulas, byte_order_mark, end_of_line, buffer_bytes, keep_text,
         time_zone, append] = options;
  return sent.all(members, separator, decimal, guard_formulas, end_of_line, keep_text, time_zone);
}

// Makes the encoder on a worker, from the bytes that `describe` of csv_file() has written.
SinkEncoder read_csv_encoder(Decoder& in) {
  CsvMembers members;
  ToCsvOptions options;
  if (!send_csv_writer(SentSettings(in), members, options)) return {};
  // The step fails on a worker that lacks the zone.
  const std::optional<absl::TimeZone> zone = zone_of_csv(options);
  if (!zone) return {};
  return encoder_of_lines(CsvWriter(std::move(members), options, *zone), options.end_of_line);
}

}  // namespace

// Implements the helper of csv_members_of() in penstock/formats/column.hpp.
void add_csv_member(CsvMembers& members, const MemberShape& member, ShapeOf shape, bool is_expected) {
  members.push_back({std::string(member.name), shape, member.offset, is_expected});
}

// Checks the options of to_csv(), and returns the setup of its sink. Throws Error for invalid options.
RecordFile::Setup csv_file(const std::string& path, CsvMembers members, const ToCsvOptions& options) {
  check_separator("to_csv()", options.separator);
  check_decimal("to_csv()", options.decimal);
  if (options.end_of_line != "\n" && options.end_of_line != "\r\n")
    throw Error(R"(to_csv(): end_of_line must be "\n" or "\r\n")");
  if (const auto own = std::ranges::find_if(members, has_own_spelling); own != members.end())
    throw Error("to_csv(): the column " + quoted_start(own->name) + " has options, which are only for reading");
  const std::optional<absl::TimeZone> zone = zone_of_csv(options);
  if (!zone) {
    throw Error("to_csv(): the time zone " + quoted_start(options.time_zone) +
                " is unknown. Use a name such as Europe/Berlin, and install tzdata");
  }
  const auto describe = [members, sent = options](std::string& out) mutable {
    SinkEncoder::describe(&read_csv_encoder, out);
    send_csv_writer(SentSettings(out), members, sent);
  };
  const CsvWriter writer(std::move(members), options, *zone);
  // `writer` formats the records. The text before `describe` is the layout, which tells formats of rows apart.
  return {"to_csv",
          path,
          options.truncate,
          options.buffer_bytes,
          writer,
          options.end_of_line,
          options.header ? writer.header() : "",
          options.byte_order_mark,
          writer.header() + ' ' + options.separator + options.decimal + (options.end_of_line == "\n" ? "" : " CRLF"),
          describe,
          options.append};
}

}  // namespace penstock::detail
