// Finds the separator and the header of a CSV file, and recognises the headers of files that were appended to it.
#include <algorithm>
#include <utility>

#include "runtime/formats/csv/doubts.hpp"
#include "runtime/formats/csv/parser.hpp"
#include "runtime/formats/csv/separator.hpp"

namespace penstock::detail {
namespace {

constexpr std::size_t kMostLinesAboveHeader = 100;  // lines such as titles; a later header is not found
constexpr std::size_t kSeparatorSampleBytes = std::size_t{64} << 10;  // the text in which the layout is guessed

}  // namespace

// Finds the separator and the columns at the start of the file. Returns false if more text is needed.
bool CsvParser::find_layout() {
  if (!skip_first_lines()) return false;
  if (options_.header && !settings_->members.empty()) return find_header();
  if (dialect_.separator == 0 && !find_separator()) return false;
  if (!settings_->members.empty()) columns_.emplace(*settings_, dialect_, nullptr).check_folders();
  return true;
}

// Whether the first line is complete, or too long to wait for.
bool CsvParser::has_line(std::string_view text) const {
  return !text.empty() &&
         (text_.is_at_end() || text.size() > options_.max_record_bytes || size_of_line(text) != kNoEnd);
}

// Skips the lines of skip_rows, and Excel's first line "sep=;". Returns false if more text is needed.
bool CsvParser::skip_first_lines() {
  for (std::string_view text; has_line(text = unread()); consume_line(text)) {
    if (line_ <= options_.skip_rows) continue;
    const std::string_view line = text.substr(0, std::min<std::size_t>(size_of_line(text), options_.max_record_bytes));
    if (line_ - 1 == options_.skip_rows && options_.header && line.find('\0') != kNoEnd) {
      give_up(
          "its header has zero bytes, as UTF-16 or UTF-32 without a byte order mark has. Set the option encoding to "
          "the right one of \"utf-16le\", \"utf-16be\", \"utf-32le\" and \"utf-32be\"");
    }
    const bool names_separator = line_ == 1 && text.starts_with("sep=") && size_of_line(text) == 6;
    if (!names_separator) return true;
    if (dialect_.separator == 0) dialect_.separator = static_cast<unsigned char>(text[4]);
  }
  return line_ > options_.skip_rows && (best_ || has_open_quote_);  // lets find_header() report a missing header
}

bool CsvParser::find_separator() {
  const std::string_view text = unread();
  if (may_wait() && text.size() < kSeparatorSampleBytes) return false;
  if (!text_.is_at_end() && text.find_first_not_of("\r\n") == kNoEnd) return false;
  const SeparatorGuess guess = guess_separator(text.substr(0, kSeparatorSampleBytes), dialect_,
                                               text_.is_at_end() && text.size() <= kSeparatorSampleBytes);
  if (guess.is_doubtful)
    warn("several separators fit the file, and " + quoted_start({&guess.separator, 1}) +
         " is used. Set the option separator to confirm or change that");
  dialect_.separator = guess.separator;
  return true;
}

// Consumes lines until one has the names of all required members, with any separator. Returns false if more text is
// needed, and throws UnreadableFile if no header can come any more.
bool CsvParser::find_header() {
  const std::size_t limit = options_.max_record_bytes;
  for (std::string_view text; has_line(text = unread()); consume_line(text)) {
    if (text.front() == dialect_.comment) continue;
    const bool exceeds_limit = text.size() > limit;
    if (exceeds_limit && size_of_line(text.substr(0, limit + 1)) == kNoEnd) {
      give_up(this_line() + " may be the header, but has more than max_record_bytes (" + std::to_string(limit) +
              ") bytes. Raise that option, or set the option skip_rows");
    }
    bool is_incomplete = false;
    auto found = read_header(*settings_, dialect_, text.substr(0, exceeds_limit ? limit + 1 : limit),
                             !exceeds_limit && text_.is_at_end(), is_incomplete);
    if (is_incomplete && may_wait() && !exceeds_limit) return false;  // a quoted name may continue
    if (found && found->columns.is_complete()) {  // but a line that needs values from folders may be a mere title
      if (found->columns.first_unbound() == nullptr) return accept_header(*std::move(found));
      if (may_wait() && text.size() < kSeparatorSampleBytes) return false;
      const std::size_t lines = kMostLinesAboveHeader + 1 - candidates_;
      if (!has_full_header(*settings_, dialect_, found->columns, text.substr(0, kSeparatorSampleBytes), lines))
        return accept_header(*std::move(found));
      warn_once("title", this_line() + " is skipped, because a fuller header follows. Set skip_rows to confirm that");
    }
    has_open_quote_ =
        has_open_quote_ || (!found && split(text, dialect_.with_separator(','), row_) != CsvRow::End::kWhole);
    if (found) ++candidates_;  // the line is no header; the best such line explains the error later
    if (found && (!best_ || fits_better(found->columns, *best_))) best_ = std::move(found->columns);
    if (candidates_ > kMostLinesAboveHeader) refuse_header(*best_, "the file");
  }
  // With the option tail, the file never ends. So a pause after several rows without a header is an error too.
  if (best_ && (text_.is_at_end() || (is_paused_ && candidates_ > 1 && best_->size() > 1)))
    refuse_header(*best_, "the file");
  if (has_open_quote_ && text_.is_at_end())
    give_up("a quote in the header is not closed" + advice_for_row("", dialect_, true));
  return false;
}

// Consumes the header, and reads later rows by it; always returns true.
bool CsvParser::accept_header(CsvHeader header) {
  const CsvColumns& columns = header.columns;
  if (!columns.duplicate().empty())
    give_up("the header has several columns for the member " + columns.duplicate() + ": " + columns.found() +
            ". Rename all but one");
  if (const std::string missing = columns.missing(false); !missing.empty()) {
    warn("the file has no column for the optional " + missing + ". Its columns are " + columns.found());
  }
  columns.check_folders();
  dialect_ = columns.dialect();
  header_ = header.row.text;
  ++headers_;
  if (!columns_) row_ = std::move(header.row);  // a further header is in row_ already
  columns_ = std::move(header.columns);
  looked_to_ = 0;
  consume_row();
  return true;
}

void CsvParser::refuse_header(const CsvColumns& columns, const std::string& where) const {
  const std::string required = columns.missing(true);
  give_up(where + " has no column " + (required.empty() ? columns.missing(false) : required) + ". Its columns are " +
          columns.found() + ". " +
          (text_.has_invalid_bytes() ? "It is not UTF-8: set the option encoding"
           : columns.matched() > 0
               ? "Rename the member, make it a std::optional, or give from_csv() a list of columns"
               : "Give from_csv() a list of columns, or set the option header, separator or skip_rows"));
}

// Consumes row_ and returns true if it is the header of an appended file. `fails` says that it is no valid record.
bool CsvParser::take_later_header(bool fails, void* record) {
  using Is = LaterHeader::Kind;
  if (!fails && row_.cells.size() > 1 && !columns_->may_be_header(row_)) return false;
  LaterHeader later = later_header(*settings_, *columns_, row_, fails);
  if (later.kind == Is::kAfterRow)
    give_up(this_line() + " ends with a header that has another order. Put a line break before that header");
  if (later.kind == Is::kAmbiguous)
    give_up(this_line() +
            " may be a header with another order, or a record. Set the option further_headers to true or false");
  if (later.kind == Is::kPossible)
    warn_once("header", this_line() + " looks like a header, but is read as a record. See the option further_headers");
  if (later.kind == Is::kSame) {  // the rows after it may have another spelling
    columns_->begin_part();
    looked_to_ = 0;
    consume_row();
  }
  if (later.kind != Is::kOther) return later.kind == Is::kSame;  // kNone and kPossible are records
  if (!later.header->columns.is_complete()) refuse_header(later.header->columns, "the header in " + this_line());
  warn_once("order", this_line() + " is a new header with the columns " + later.header->columns.found());
  if (record != nullptr) settings_->arguments->renew(record);  // it may have cells of this or an earlier header
  return accept_header(*std::move(later.header));
}

}  // namespace penstock::detail
