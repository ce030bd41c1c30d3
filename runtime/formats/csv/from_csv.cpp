#include "penstock/formats/from_csv.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "penstock/detail/codec/encoding.hpp"
#include "penstock/detail/utf8.hpp"
#include "penstock/log.hpp"
#include "runtime/formats/csv/columns.hpp"
#include "runtime/formats/csv/separator.hpp"
#include "runtime/formats/record_origin.hpp"
#include "runtime/formats/record_text.hpp"
#include "runtime/sources/file_parser.hpp"

namespace penstock::detail {
namespace {

constexpr std::size_t kMostLinesAboveHeader = 100;
constexpr std::size_t kSeparatorSampleBytes = std::size_t{64} << 10;
constexpr std::size_t kLookAheadBytes = std::size_t{4} << 20;
constexpr std::size_t kNoEnd = std::string_view::npos;

struct CsvSettings {
  RecordOrigin origin;
  CsvMembers members;  // empty for rows of cells
  Spelling spelling;
  FromCsvOptions options;
};

// Lets a parser continue in the middle of a file. State files contain it, so it must not change.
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

class CsvParser final : public FileParser {
 public:
  explicit CsvParser(std::shared_ptr<const CsvSettings> settings)
      : settings_(std::move(settings)),
        options_(settings_->options),
        text_(settings_->origin.subject, options_.encoding, true),
        dialect_{static_cast<unsigned char>(options_.separator), !settings_->members.empty()},
        skips_header_(options_.header && settings_->members.empty()) {}

  void append(std::string_view bytes) override {
    text_.append(bytes);
    is_paused_ = false;
  }
  void pause() override { is_paused_ = true; }
  void end() override { text_.end(); }

  bool next(void* element) override {
    if (!has_layout_ && !(has_layout_ = find_layout())) return false;
    if (element != nullptr && read_plain_row(element)) return true;
    while (split_row()) {
      if (is_empty_row() || std::exchange(skips_header_, false)) {
        consume_row();
      } else if (!columns_) {
        if (element != nullptr) read_cells(*static_cast<std::vector<std::string>*>(element));
        consume_row();
        return true;
      } else if (const Outcome outcome = read_record(element); outcome != Outcome::kSkipped) {
        return outcome == Outcome::kRead;
      }
    }
    return false;
  }

  std::optional<Place> place() const override {
    const auto unused = text_.unused_bytes();
    if (!has_layout_ || !unused) return std::nullopt;
    Place place{*unused, ""};
    const CsvColumns::Learned learned = columns_ ? columns_->learned() : CsvColumns::Learned();
    encode(CsvNotes{header_, dialect_.separator, line_, follows_return_, is_overlong_, skips_header_,
                    text_.is_known_as_utf8(), learned},
           place.notes);
    return place;
  }

  // The struct may have other members by now, so they are matched with the header again.
  void resume(FollowedFile& /*file*/, std::string_view bytes) override {
    CsvNotes notes{};
    if (!decode_error(bytes, notes).empty()) throw Error("its position cannot be decoded");
    text_.resume(notes.is_utf8);
    dialect_.separator = notes.separator;
    line_ = notes.line;
    follows_return_ = notes.follows_return;
    is_overlong_ = notes.is_overlong;
    skips_header_ = notes.skips_header;
    header_ = std::move(notes.header);
    has_layout_ = true;
    if (settings_->members.empty()) return;
    if (options_.header && header_.empty())
      throw Error("it has not read a header before, so it cannot continue with one");
    row_.split(header_, dialect_, true);
    best_ = columns_for(options_.header ? &row_ : nullptr);
    if (!best_->is_complete()) refuse_header();
    columns_ = std::exchange(best_, std::nullopt);
    columns_->set_learned(notes.learned);
  }

 private:
  enum class Outcome : std::uint8_t { kRead, kSkipped, kWaits };

  bool may_wait() const { return !is_paused_ && !text_.is_at_end(); }
  void warn(const std::string& text) const {
    log(LogLevel::kWarning, "stream", settings_->origin.subject + ": " + text);
  }
  [[noreturn]] void give_up(const std::string& why) const {
    throw UnreadableFile(settings_->origin.subject + ": " + why);
  }

  // ---- lines and rows

  // The text from the start of the next line. It is empty while the rest of a long line is being skipped.
  std::string_view unread() {
    if (is_overlong_) consume_line(text_.unread());
    if (follows_return_ && !text_.unread().empty()) {
      if (text_.unread().front() == '\n') text_.consume(1);
      follows_return_ = false;
    }
    return text_.unread();
  }

  // Returns the line, or as much of it as has arrived.
  std::string_view consume_line(std::string_view text) {
    const std::size_t size = size_of_line(text);
    is_overlong_ = size == kNoEnd && !text_.is_at_end();
    text_.consume(std::min(size, text.size()));
    if (size == kNoEnd) return text;
    follows_return_ = text[size - 1] == '\r';
    ++line_;
    return text.substr(0, size - 1);
  }

  void consume_row() {
    follows_return_ = row_.size > row_.text.size() && row_.text.data()[row_.text.size()] == '\r';
    text_.consume(row_.size);
    line_ += 1 + row_.line_breaks;
  }

  // Looks at no more than the size limit, so that the result does not depend on the size of the chunks.
  CsvRow::End split(std::string_view text, const CsvDialect& dialect, CsvRow& row) const {
    const std::size_t limit = options_.max_record_bytes;
    if (text.size() <= limit) return row.split(text, dialect, text_.is_at_end());
    return row.split(text.substr(0, limit + 1), dialect, false);
  }

  // Returns false if more text is needed.
  bool split_row() {
    const std::string_view text = unread();
    if (text.empty()) return false;
    const bool exceeds_limit = text.size() > options_.max_record_bytes;
    // A long row is split again only when its text has doubled, so that the total cost stays linear.
    if (text.size() < 2 * tried_bytes_ && may_wait() && !exceeds_limit) return false;
    const CsvRow::End end = split(text, dialect_, row_);
    tried_bytes_ = end == CsvRow::End::kIncomplete && !exceeds_limit ? text.size() : 0;
    if (end == CsvRow::End::kOpenQuote) fail_line("a quote is not closed");
    if (end == CsvRow::End::kIncomplete && exceeds_limit) {
      fail_line("the row has more than max_record_bytes (" + std::to_string(options_.max_record_bytes) +
                ") bytes, or a quote is not closed");
    }
    if (end == CsvRow::End::kWhole && text_.has_invalid_bytes() && !is_utf8(row_.text)) {
      skips_header_ = false;
      fail_row(
          {"", "it is not valid in the file's encoding. Set the option encoding, such as \"cp1250\" or \"shift_jis\""});
    }
    return end == CsvRow::End::kWhole;
  }

  // The following lines may be rows of their own.
  [[noreturn]] void fail_line(const std::string& why) {
    const std::uint64_t line = line_;
    throw settings_->origin.error(line, consume_line(unread()).substr(0, options_.max_record_bytes), "", why);
  }

  [[noreturn]] void fail_row(const CsvColumns::Mistake& mistake) {
    const std::uint64_t line = line_;
    consume_row();
    throw settings_->origin.error(line, row_.text, mistake.column, mistake.why);
  }

  bool is_empty_row() const {
    return columns_ ? columns_->is_empty(row_) : row_.cells.size() == 1 && row_.text.find_first_not_of(' ') == kNoEnd;
  }

  // ---- the start of the file

  bool find_layout() {
    if (!skip_first_lines()) return false;
    if (options_.header && !settings_->members.empty()) return find_header();
    if (dialect_.separator == 0 && !find_separator()) return false;
    if (!settings_->members.empty()) columns_.emplace(columns_for(nullptr));
    return true;
  }

  bool has_line(std::string_view text) const {
    return !text.empty() &&
           (text_.is_at_end() || text.size() > options_.max_record_bytes || size_of_line(text) != kNoEnd);
  }

  // Excel reads the separator from a first line such as "sep=;".
  bool skip_first_lines() {
    for (std::string_view text; has_line(text = unread()); consume_line(text)) {
      if (line_ <= options_.skip_rows) continue;
      const bool names_separator = line_ == 1 && text.starts_with("sep=") && size_of_line(text) == 6;
      if (!names_separator) return true;
      if (dialect_.separator == 0) dialect_.separator = static_cast<unsigned char>(text[4]);
    }
    return line_ > options_.skip_rows && best_.has_value();
  }

  bool find_separator() {
    const std::string_view text = unread();
    if (may_wait() && text.size() < kSeparatorSampleBytes) return false;
    if (!text_.is_at_end() && text.find_first_not_of("\r\n") == kNoEnd) return false;
    const SeparatorGuess guess = guess_separator(text.substr(0, kSeparatorSampleBytes),
                                                 text_.is_at_end() && text.size() <= kSeparatorSampleBytes);
    if (guess.is_doubtful)
      warn("several separators fit the file, and " + quoted_start({&guess.separator, 1}) +
           " is used. Set the option separator to confirm or change that");
    dialect_.separator = guess.separator;
    return true;
  }

  CsvColumns columns_for(const CsvRow* header) const {
    return {settings_->members, settings_->spelling, options_.guard_formulas, header};
  }

  // The header is the first row that has the names of all members, with any separator.
  bool find_header() {
    const char given = static_cast<char>(dialect_.separator);
    for (std::string_view text; has_line(text = unread()); consume_line(text)) {
      std::optional<CsvColumns> found;
      for (const char separator : given != '\0' ? std::string_view(&given, 1) : kSeparators) {
        const CsvDialect dialect{static_cast<unsigned char>(separator)};
        CsvRow row;
        const CsvRow::End end = split(text, dialect, row);
        if (end == CsvRow::End::kIncomplete && may_wait() && text.size() <= options_.max_record_bytes) {
          dialect_.separator = static_cast<unsigned char>(given);
          return false;
        }
        if (end != CsvRow::End::kWhole) continue;
        CsvColumns columns = columns_for(&row);
        if (columns.is_empty(row) || (found && !fits_better(columns, *found))) continue;
        found = std::move(columns);
        row_ = std::move(row);
        dialect_.separator = found->size() == 1 && given == '\0' ? CsvDialect::kOneColumn : dialect.separator;
      }
      if (found && found->is_complete()) return accept_header(*std::move(found));
      dialect_.separator = static_cast<unsigned char>(given);
      if (found) ++candidates_;
      if (found && (!best_ || fits_better(*found, *best_))) best_ = std::move(found);
      if (candidates_ > kMostLinesAboveHeader) refuse_header();
    }
    // A tail cannot wait for the end of the file.
    if (best_ && (text_.is_at_end() || (is_paused_ && candidates_ > 1 && best_->size() > 1))) refuse_header();
    return false;
  }

  static bool fits_better(const CsvColumns& columns, const CsvColumns& other) {
    if (columns.matched() != other.matched()) return columns.matched() > other.matched();
    return columns.size() > other.size() && (other.size() == 1 || columns.matched() > 0);
  }

  bool accept_header(CsvColumns columns) {
    if (!columns.duplicate().empty())
      give_up("the header has several columns for the member " + columns.duplicate() + ": " + columns.found() +
              ". Rename all but one");
    if (const std::string missing = columns.missing(false); !missing.empty()) {
      warn("the file has no column for the optional " + missing + ". Its columns are " + columns.found());
    }
    columns_ = std::move(columns);
    header_ = row_.text;
    consume_row();
    return true;
  }

  [[noreturn]] void refuse_header() const {
    const std::string required = best_->missing(true);
    give_up("the file has no column " + (required.empty() ? best_->missing(false) : required) + ". Its columns are " +
            best_->found() + ". " +
            (text_.has_invalid_bytes() ? "It is not UTF-8: set the option encoding"
             : best_->matched() > 0
                 ? "Rename the member, make it a std::optional, or give from_csv() a list of columns"
                 : "Give from_csv() a list of columns, or set the option header, separator or skip_rows"));
  }

  // ---- records

  void read_cells(std::vector<std::string>& cells) const {
    std::string scratch;
    cells.reserve(row_.cells.size());
    for (const CsvCell& cell : row_.cells) cells.emplace_back(text_of(cell, options_.guard_formulas, scratch));
  }

  bool read_plain_row(void* record) {
    const char separator = dialect_.separator == CsvDialect::kOneColumn ? '\n' : static_cast<char>(dialect_.separator);
    const bool is_usual =
        separator == ',' || separator == ';' || separator == '\t' || separator == '|' || separator == '\n';
    if (!columns_ || !is_usual || tried_bytes_ > 0 || text_.has_invalid_bytes()) return false;
    const std::string_view text = unread();
    const std::size_t size = is_overlong_ ? 0 : columns_->read_plain(text, separator, record);
    if (size == 0 || size >= options_.max_record_bytes) return false;
    follows_return_ = text[size] == '\r';
    text_.consume(size + 1);
    ++line_;
    return true;
  }

  Outcome read_record(void* record) {
    if (row_.has_text_after_quote)
      fail_row({"", "text follows the closing quote of a cell. Write a quote in a cell as \"\""});
    if (const auto mistake = columns_->check_length(row_)) {
      row_.line_breaks > 0 ? fail_line("a quote is not closed, or " + mistake->why) : fail_row(*mistake);
    }
    auto mistake = record != nullptr ? columns_->read(row_, record) : std::nullopt;
    if (mistake && mistake->is_ambiguous && text_.position() >= looked_to_) {
      if (may_wait() && text_.unread().size() < kLookAheadBytes) return Outcome::kWaits;
      look_ahead();
      mistake = columns_->read(row_, record);
    }
    // Programs that write decimal commas separate cells with semicolons, and sometimes with tabs.
    if (mistake && mistake->may_be_fraction && dialect_.separator != ';' && columns_->expect_points()) {
      if (dialect_.separator != ',') {
        warn("numbers such as 1.234 in column " + quoted_start(mistake->column) +
             " are read as fractions. Set the option decimal to confirm or change that");
      }
      mistake = columns_->read(row_, record);
    }
    if (mistake && !columns_->is_header(row_)) {
      if (mistake->is_ambiguous && !std::exchange(has_warned_, true)) warn("rows fail: " + mistake->why);
      fail_row(*mistake);
    }
    consume_row();
    return mistake ? Outcome::kSkipped : Outcome::kRead;
  }

  void look_ahead() {
    std::string_view text = text_.unread().substr(0, kLookAheadBytes);
    const bool is_last = text_.is_at_end() && text.size() == text_.unread().size();
    looked_to_ = text_.position() + text.size();
    for (CsvRow row; !text.empty();) {
      const bool is_whole = row.split(text, dialect_, is_last) == CsvRow::End::kWhole;
      if (is_whole && !columns_->check_length(row)) columns_->learn_from(row);
      text.remove_prefix(is_whole ? row.size : std::min(size_of_line(text), text.size()));
    }
  }

  const std::shared_ptr<const CsvSettings> settings_;
  const FromCsvOptions& options_;
  RecordText text_;
  CsvDialect dialect_;  // its separator is 0 until it is known
  CsvRow row_;
  std::uint64_t line_ = 1;
  std::size_t tried_bytes_ = 0;  // of a row that was incomplete
  bool follows_return_ = false;
  bool is_overlong_ = false;
  bool is_paused_ = false;

  bool has_layout_ = false;
  bool skips_header_;
  std::optional<CsvColumns> best_;  // the row that resembles a header most
  std::size_t candidates_ = 0;

  std::string header_;
  std::optional<CsvColumns> columns_;
  std::uint64_t looked_to_ = 0;
  bool has_warned_ = false;
};

}  // namespace

FileSetup csv_setup(const std::string& path, CsvMembers members, const CsvMembers& unlisted,
                    const FromCsvOptions& options) {
  FileSetup setup{"from_csv", path, {}, options.tail, options.from_end, options.poll_interval, options.loop, true};
  const std::string subject = setup.subject();
  options.skip_rows.at_least(0, subject + ": skip_rows");
  options.max_record_bytes.at_least(1, subject + ": max_record_bytes");
  if (options.separator != '\0') check_separator(subject, options.separator);
  if (options.decimal != '\0') check_decimal(subject, options.decimal);
  for (const CsvMember& member : unlisted) {
    if (std::ranges::find(members, member.offset, &CsvMember::offset) == members.end()) members.push_back(member);
  }
  const RecordOrigin origin{subject, path, "column"};  // g++ 12 would destroy nested braces twice if Spelling throws
  const auto settings =
      std::make_shared<CsvSettings>(CsvSettings{origin, std::move(members), Spelling(subject, options), options});
  settings->spelling.decimal = options.decimal;
  settings->options.loop = {};  // the graph must not keep it alive
  setup.make_parser = [settings] { return std::make_unique<CsvParser>(settings); };
  return setup;
}

}  // namespace penstock::detail
