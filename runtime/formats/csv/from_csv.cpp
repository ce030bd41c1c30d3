// The parser of from_csv(): it finds the separator and the header of one file, and reads each row into a record.
// FileParser (file_parser.hpp) explains the overridden functions, Place, Progress, and *notes* (the saved state).
#include "penstock/formats/from_csv.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "penstock/detail/codec/encoding.hpp"
#include "penstock/detail/utf8.hpp"
#include "runtime/formats/csv/doubts.hpp"
#include "runtime/formats/csv/header.hpp"
#include "runtime/formats/csv/notes.hpp"
#include "runtime/formats/csv/separator.hpp"
#include "runtime/formats/record_text.hpp"
#include "runtime/sources/text/file_parser.hpp"

namespace penstock::detail {
namespace {

constexpr std::size_t kMostLinesAboveHeader = 100;  // lines such as titles; a later header is not found
constexpr std::size_t kSeparatorSampleBytes = std::size_t{64} << 10;  // the text in which the layout is guessed
constexpr std::size_t kLookAheadBytes = std::size_t{4} << 20;         // the text that may explain an ambiguous cell
constexpr std::size_t kNoEnd = std::string_view::npos;  // the result of size_of_line() for an unfinished line

// First finds the *layout*: the separator and the header. Then usual rows take the fast path of PlainRows. All others
// go through read_record(), which alone makes their errors. It also looks ahead for cells that show what an ambiguous
// one such as 1,234 means, and recognises the headers of appended files. Not thread-safe.
class CsvParser final : public FileParser {
 public:
  explicit CsvParser(std::shared_ptr<const CsvSettings> settings)
      : settings_(std::move(settings)),
        options_(settings_->options),
        text_(settings_->origin.subject, options_.encoding, true),  // true: checks that the text is UTF-8
        dialect_(dialect_of(settings_->origin.subject, options_)),
        skips_header_(options_.header && settings_->members.empty()) {
    dialect_.trims = !settings_->members.empty();
  }

  void append(std::string_view bytes) override {
    text_.append(bytes);
    is_paused_ = false;
  }
  void pause() override { is_paused_ = true; }
  void end() override { text_.end(); }

  bool next(void* element) override {
    if (!has_layout_ && !(has_layout_ = find_layout())) return false;
    if (element != nullptr && split_plain(1) > 0 &&  // tries the fast path; a null element skips a record
        columns_->read_plain(plain_, {static_cast<char*>(element), 0, 1}) > 0) {
      record_line_ = line_;
      advance(1);
      return true;
    }
    while (split_row()) {
      if (is_empty_row() || std::exchange(skips_header_, false)) {
        consume_row();
      } else if (!columns_) {  // the records are vectors of cells
        check_quotes();
        if (element != nullptr) read_cells(*static_cast<std::vector<std::string>*>(element));
        consume_row();
        return true;
      } else if (const Outcome outcome = read_record(element); outcome != Outcome::kSkipped) {
        return outcome == Outcome::kRead;  // after kWaits, the next call splits the same row again
      }
    }
    return false;
  }

  std::size_t peek(RecordBatch& batch) override {
    const std::size_t rows = split_plain(batch.room());
    return rows > 0 ? batch.keep(columns_->read_plain(plain_, batch.fresh(rows))) : 0;
  }
  void advance(std::size_t records) override {
    if (records == 0) return;
    const std::string_view passed = plain_.first(plain_passed_ += records);
    text_.consume(plain_start_ + passed.size() - text_.position());
    follows_return_ = passed.back() == '\r';
    line_ += records;
  }

  std::optional<Place> place() const override {
    const auto unused = text_.unused_bytes();
    if (!has_layout_ || !unused) return std::nullopt;
    return Place{*unused, notes(line_)};
  }

  std::uint64_t next_line() const override { return line_; }
  std::string division() const override { return division_of(options_); }

  // The notes get one more byte, which gives has_long_rows_ to the worker: + for true, and - for false.
  std::optional<BlockStart> block_start() override {
    if (!has_layout_ || !unread().empty() || text_.unused_bytes() != 0U || is_overlong_ || follows_return_ ||
        skips_header_)
      return std::nullopt;
    return BlockStart{notes(0) + (has_long_rows_ ? '+' : '-'),
                      has_long_rows_ ? std::optional(static_cast<char>(dialect_.quote)) : std::nullopt};
  }
  void pass_over(std::uint64_t bytes, std::uint64_t lines) override {
    text_.pass_over(bytes);
    line_ += lines;
  }

  void begin_block(std::string_view notes) override {
    has_long_rows_ = notes.ends_with('+');
    resume(notes.substr(0, notes.size() - 1));
  }
  // Progress::changes never repeats: `changes` only grows, except at a new header, which increases headers_.
  Progress progress() override {
    unread();  // skips the rest of an overlong line, or the \n of \r\n
    const std::uint64_t changes = (columns_ ? columns_->changes() : 0) + text_.changes() + (has_long_rows_ ? 1 : 0);
    return {text_.unread().size() + text_.pending_bytes(), line_, (headers_ << 32) + changes};
  }

  // A newer program may have other members in its struct, so this matches them with the saved header again.
  void resume(std::string_view bytes) override {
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
    columns_.emplace(*settings_, dialect_, options_.header ? &row_ : nullptr);
    if (!columns_->is_complete()) refuse_header(*columns_, "the file");
    columns_->check_folders();
    columns_->set_learned(notes.learned);
  }

 private:
  enum class Outcome : std::uint8_t { kRead, kSkipped, kWaits };  // kSkipped: a further header; kWaits: needs more text

  bool may_wait() const { return !is_paused_ && !text_.is_at_end(); }  // whether more text will come soon
  std::string notes(std::uint64_t line) const {
    std::string bytes;
    encode(CsvNotes{header_, dialect_.separator, line, follows_return_, is_overlong_, skips_header_,
                    text_.is_known_as_utf8(), columns_ ? columns_->learned() : CsvColumns::Learned()},
           bytes);
    return bytes;
  }
  void warn(const std::string& text) const { warn_of_input(settings_->origin.subject + ": " + text); }
  void warn_once(std::string_view kind, const std::string& text) {
    if (warned_.insert(kind).second) warn(text);
  }
  std::string this_line() const { return "line " + std::to_string(line_); }
  [[noreturn]] void give_up(const std::string& why) const {
    throw UnreadableFile(settings_->origin.subject + ": " + why);
  }

  // Returns the text from the start of the next line. It is empty while the rest of a long line is being skipped.
  std::string_view unread() {
    if (is_overlong_) consume_line(text_.unread());
    if (follows_return_ && !text_.unread().empty()) {
      if (text_.unread().front() == '\n') text_.consume(1);
      follows_return_ = false;
    }
    return text_.unread();
  }

  // Consumes the first line of the text, or as much of it as has arrived, and returns it without its line end.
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
    record_line_ = std::exchange(line_, line_ + 1 + row_.line_breaks);
    has_long_rows_ = has_long_rows_ || row_.line_breaks > 0;
  }

  // Looks at no more than the size limit, so that the result does not depend on the size of the chunks.
  CsvRow::End split(std::string_view text, const CsvDialect& dialect, CsvRow& row) const {
    const std::size_t limit = options_.max_record_bytes;
    if (text.size() <= limit) return row.split(text, dialect, text_.is_at_end());
    return row.split(text.substr(0, limit + 1), dialect, false);
  }

  // Splits the next row into row_. Returns false if more text is needed.
  bool split_row() {
    const std::string_view text = unread();
    if (text.empty()) return false;
    const bool exceeds_limit = text.size() > options_.max_record_bytes;
    // A long row is split again only when its text has doubled, so that the total cost stays linear.
    if (text.size() < 2 * tried_bytes_ && may_wait() && !exceeds_limit) return false;
    const CsvRow::End end = split(text, dialect_, row_);
    tried_bytes_ = end == CsvRow::End::kIncomplete && !exceeds_limit ? text.size() : 0;
    if (end == CsvRow::End::kOpenQuote) fail_line("a quote is not closed", true);
    if (end == CsvRow::End::kIncomplete && exceeds_limit) {
      fail_line("the row has more than max_record_bytes (" + std::to_string(options_.max_record_bytes) +
                    ") bytes, or a quote is not closed",
                false);
    }
    if (end == CsvRow::End::kWhole && text_.has_invalid_bytes() && !is_utf8(row_.text)) {
      skips_header_ = false;
      fail_row(
          {"", "it is not valid in the file's encoding. Set the option encoding, such as \"cp1250\" or \"shift_jis\""});
    }
    return end == CsvRow::End::kWhole;
  }

  // Fails only the first line of the row, because the following lines may be rows of their own.
  [[noreturn]] void fail_line(const std::string& why, bool is_about_quotes) {
    const std::uint64_t line = line_;
    skips_header_ = false;
    const std::string_view text = consume_line(unread()).substr(0, options_.max_record_bytes);
    throw settings_->origin.error(line, text, "", why + advice_for_row(text, dialect_, is_about_quotes));
  }

  [[noreturn]] void fail_row(const CsvColumns::Mistake& mistake) {  // consumes row_, so that reading can continue
    const std::uint64_t line = line_;
    consume_row();
    throw settings_->origin.error(line, row_.text, mistake.column,
                                  mistake.why + advice_for_row(row_.text, dialect_, row_.has_text_after_quote));
  }

  bool is_empty_row() const {
    return columns_ ? columns_->is_empty(row_) : row_.cells.size() == 1 && row_.text.find_first_not_of(' ') == kNoEnd;
  }

  // Finds the separator and the columns at the start of the file. Returns false if more text is needed.
  bool find_layout() {
    if (!skip_first_lines()) return false;
    if (options_.header && !settings_->members.empty()) return find_header();
    if (dialect_.separator == 0 && !find_separator()) return false;
    if (!settings_->members.empty()) columns_.emplace(*settings_, dialect_, nullptr).check_folders();
    return true;
  }

  bool has_line(std::string_view text) const {  // whether the first line is complete, or too long to wait for
    return !text.empty() &&
           (text_.is_at_end() || text.size() > options_.max_record_bytes || size_of_line(text) != kNoEnd);
  }

  // Skips the lines of skip_rows, and Excel's first line "sep=;". Returns false if more text is needed.
  bool skip_first_lines() {
    for (std::string_view text; has_line(text = unread()); consume_line(text)) {
      if (line_ <= options_.skip_rows) continue;
      const bool names_separator = line_ == 1 && text.starts_with("sep=") && size_of_line(text) == 6;
      if (!names_separator) return true;
      if (dialect_.separator == 0) dialect_.separator = static_cast<unsigned char>(text[4]);
    }
    return line_ > options_.skip_rows && (best_ || has_open_quote_);  // lets find_header() report a missing header
  }

  bool find_separator() {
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
  bool find_header() {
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

  bool accept_header(CsvHeader header) {  // consumes the header, and reads later rows by it; always returns true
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

  [[noreturn]] void refuse_header(const CsvColumns& columns, const std::string& where) const {
    const std::string required = columns.missing(true);
    give_up(where + " has no column " + (required.empty() ? columns.missing(false) : required) + ". Its columns are " +
            columns.found() + ". " +
            (text_.has_invalid_bytes() ? "It is not UTF-8: set the option encoding"
             : columns.matched() > 0
                 ? "Rename the member, make it a std::optional, or give from_csv() a list of columns"
                 : "Give from_csv() a list of columns, or set the option header, separator or skip_rows"));
  }

  // Consumes row_ and returns true if it is the header of an appended file. `fails` says that it is no valid record.
  bool take_later_header(bool fails, void* record) {
    using Is = LaterHeader::Kind;
    if (!fails && row_.cells.size() > 1 && !columns_->may_be_header(row_)) return false;
    LaterHeader later = later_header(*settings_, *columns_, row_, fails);
    if (later.kind == Is::kAfterRow)
      give_up(this_line() + " ends with a header that has another order. Put a line break before that header");
    if (later.kind == Is::kAmbiguous)
      give_up(this_line() +
              " may be a header with another order, or a record. Set the option further_headers to true or false");
    if (later.kind == Is::kPossible)
      warn_once("header",
                this_line() + " looks like a header, but is read as a record. See the option further_headers");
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

  // Copies the cells of row_ into a record that is a vector of cells.
  void read_cells(std::vector<std::string>& cells) const {
    std::string scratch;
    cells.reserve(row_.cells.size());
    for (const CsvCell& cell : row_.cells) {
      const bool is_null = !cell.is_quoted && is_null_mark(cell, options_);
      cells.emplace_back(is_null ? "" : text_of(cell, dialect_, options_.guard_formulas, scratch));
    }
  }

  std::size_t split_plain(std::size_t most) {  // returns the number of usual rows that the fast path can take
    if (!has_layout_ || !columns_ || skips_header_ || tried_bytes_ > 0 || text_.has_invalid_bytes()) return 0;
    const std::string_view text = unread();
    plain_start_ = text_.position();
    plain_passed_ = 0;
    return plain_.split(text, dialect_, {columns_->size(), most, options_.max_record_bytes});
  }

  void check_quotes() {  // warns or fails if the quotes of row_ seem to be misread
    if ((row_.has_text_after_quote && columns_) || has_escaped_quotes(row_, dialect_))
      fail_row({"", "text follows the closing quote of a cell. Write a quote in a cell as \"\""});
    const Doubt doubt =
        options_.quote ? Doubt::kNone : doubt_of_quotes(row_, dialect_, columns_ ? &*columns_ : nullptr);
    if (doubt == Doubt::kNone) return;
    const std::string why =
        R"(its quotes merge cells or rows. Set the option quote to '"' if that is right, or else to '\0')";
    doubt == Doubt::kLikely ? fail_row({"", why}) : warn_once("quotes", this_line() + ": " + why);
  }

  // Warns or fails if row_ looks like a comment. The advice never suggests '-', with which many values begin.
  void check_comment() {
    const Doubt doubt = options_.comment ? Doubt::kNone : doubt_of_comment(row_, *columns_);
    if (doubt == Doubt::kNone) return;
    const std::string advice = "Set the option comment to " +
                               (row_.text.starts_with('-') || row_.text.starts_with(' ')
                                    ? ""
                                    : quoted_start(row_.text.substr(0, 1)) + " to skip such lines, or to ") +
                               "'\\0' to read such lines";
    if (doubt == Doubt::kPossible) return warn_once("comment", this_line() + " may be a comment. " + advice);
    const std::uint64_t line = line_;
    throw settings_->origin.error(line, consume_line(unread()), "", "it looks like a comment. " + advice);
  }

  // Reads and consumes row_, or throws its error. A further header usually looks like a bad row, so each bad row is
  // tested for being one. Short rows, skipped rows and rows of only texts are tested too: a header may not fail there.
  Outcome read_record(void* record) {
    auto mistake = columns_->check_length(row_);
    const bool is_broken = mistake || row_.has_text_after_quote;
    if (is_broken && take_later_header(true, record)) return Outcome::kSkipped;  // it was a further header
    check_comment();
    check_quotes();
    if (mistake)
      row_.line_breaks > 0 ? fail_line("a quote is not closed, or " + mistake->why, true) : fail_row(*mistake);
    if (record != nullptr && !read_with_look_ahead(record, mistake)) return Outcome::kWaits;
    if (record == nullptr || mistake || columns_->has_only_text() || row_.cells.size() < columns_->size()) {
      const bool fails =
          record != nullptr ? mistake.has_value() : columns_->may_be_header(row_) && !columns_->could_read(row_);
      if (take_later_header(fails, record)) return Outcome::kSkipped;
    }
    if (mistake && mistake->is_ambiguous) warn_once("ambiguous", "rows fail: " + mistake->why);
    if (mistake) fail_row(*mistake);
    consume_row();
    return Outcome::kRead;
  }

  // Reads row_. For an ambiguous cell, it tries two remedies and reads again. Returns false if it needs more text.
  bool read_with_look_ahead(void* record, std::optional<CsvColumns::Mistake>& mistake) {
    while ((mistake = columns_->read(row_, record)) && mistake->is_ambiguous) {
      if (!mistake->is_searched || text_.position() >= looked_to_) {  // first remedy: the rows ahead
        if (may_wait() && text_.unread().size() < kLookAheadBytes) return false;
        look_ahead();
        columns_->end_search(mistake->index);
        continue;
      }
      // Second remedy: 1.234 is a fraction. Not with semicolons, which programs with decimal commas write.
      if (!mistake->may_be_fraction || dialect_.separator == ';' || !columns_->expect_points()) break;
      if (dialect_.separator != ',') {  // such programs sometimes write tabs too
        warn("numbers such as 1.234 in column " + quoted_start(mistake->column) +
             " are read as fractions. Set the option decimal to confirm or change that");
      }
    }
    return true;
  }

  // Collects the evidence of the rows ahead. It stops at another header, because later rows belong to another file.
  void look_ahead() {
    std::string_view text = text_.unread().substr(0, kLookAheadBytes);
    const bool is_last = text_.is_at_end() && text.size() == text_.unread().size();
    const std::uint64_t end = text_.position() + text.size();
    if (std::exchange(looked_to_, end) == end) return;  // no new text has come since the last search
    for (CsvRow row; !text.empty();) {
      const bool is_whole = row.split(text, dialect_, is_last) == CsvRow::End::kWhole;
      const bool fits = is_whole && !columns_->check_length(row);
      if (is_whole && (!fits || columns_->may_be_header(row)) && !row.text.empty() &&
          later_header(*settings_, *columns_, row, !columns_->could_read(row)).begins_part())
        break;
      if (fits) columns_->learn_from(row);
      text.remove_prefix(is_whole ? row.size : std::min(size_of_line(text), text.size()));
    }
  }

  const std::shared_ptr<const CsvSettings> settings_;
  const FromCsvOptions& options_;
  RecordText text_;
  CsvDialect dialect_;             // its separator is 0 until it is known
  PlainRows plain_;                // the rows of the fast path
  std::uint64_t plain_start_ = 0;  // the position of the text of plain_
  std::size_t plain_passed_ = 0;   // the rows of plain_ that advance() has consumed
  CsvRow row_;                     // the present row of the general path
  std::uint64_t line_ = 1;         // the number of the next line
  std::size_t tried_bytes_ = 0;    // the size of the text in which a row was incomplete
  bool follows_return_ = false;    // the last line has ended with \r, so a \n that follows is skipped
  bool is_overlong_ = false;       // the rest of a line that is too long is being skipped
  bool is_paused_ = false;         // no more bytes are available for now
  bool has_long_rows_ = false;     // a row has had line breaks in its cells

  bool has_layout_ = false;
  bool skips_header_;                  // the records are vectors of cells, and the header has not been skipped yet
  std::optional<CsvColumns> best_;     // the row that resembles a header most
  std::size_t candidates_ = 0;         // the rows that were tried as the header in vain
  bool has_open_quote_ = false;        // a line that may have been the header has an open quote
  std::string header_;                 // the text of the present header
  std::uint64_t headers_ = 0;          // the number of headers that were accepted
  std::optional<CsvColumns> columns_;  // empty before the layout is known, and for vectors of cells
  std::uint64_t looked_to_ = 0;        // the position up to which look_ahead() has searched
  std::set<std::string_view> warned_;  // the kinds of warnings that were logged
};

}  // namespace

std::unique_ptr<FileParser> make_csv_parser(std::shared_ptr<const CsvSettings> settings) {
  return std::make_unique<CsvParser>(std::move(settings));
}

}  // namespace penstock::detail
