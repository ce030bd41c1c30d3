// Converts the bytes of a CSV or JSON Lines file to UTF-8 for its parser, and guesses the encoding if the user has
// named none. It refuses files that are no text.
#include "runtime/formats/record_text.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "penstock/detail/utf8.hpp"
#include "runtime/formats/names.hpp"
#include "runtime/sources/text/file_parser.hpp"

namespace penstock::detail {
namespace {

constexpr char kNeverInUtf8 = '\xFF';  // replaces a byte that cannot be converted
// Western words have at most this number of accented letters in a row. Cyrillic and Chinese words have more.
constexpr std::size_t kLongestWesternRun = 3;
// A longer sequence of bytes above ASCII is decided without waiting for its end, to bound the memory.
constexpr std::size_t kLongestRun = std::size_t{64} << 10;

// The first bytes of a file that is no text, and the advice for it.
struct OtherFormat {
  std::string_view start;
  const char* advice;
};
constexpr std::array<OtherFormat, 5> kOtherFormats{{
    {"PK\x03\x04", "a ZIP archive or an Excel workbook. Unpack it, or save it as CSV"},
    {"\xD0\xCF\x11\xE0", "an Excel workbook. Save it as CSV"},
    {"\xFD\x37zXZ", "compressed with xz. Unpack it. Without persist(), you can pipe xzcat into the path \"-\""},
    {"BZh91AY&", "compressed with bzip2. Unpack it. Without persist(), you can pipe bzcat into the path \"-\""},
    {"PAR1\x15", "a Parquet file. Read it with from_parquet()"},
}};
constexpr std::size_t kFormatBytes = 8;  // the longest `start` of kOtherFormats

bool is_above_ascii(char byte) { return (byte & 0x80) != 0; }

// Returns the number of ASCII bytes at the start of the text. It tests eight bytes at a time.
std::size_t ascii_prefix(std::string_view text) {
  std::size_t at = 0;
  for (std::uint64_t word = 0; at + sizeof word <= text.size(); at += sizeof word) {
    std::memcpy(&word, text.data() + at, sizeof word);
    if ((word & 0x8080808080808080) != 0) break;
  }
  while (at < text.size() && !is_above_ascii(text[at])) ++at;
  return at;
}

}  // namespace

RecordText::RecordText(std::string subject, const std::string& encoding, bool checks)
    : subject_(std::move(subject)), checks_(checks) {
  if (encoding.empty()) return;
  guess_ = Guess::kOther;
  given_ = converter_from(encoding);
  if (!given_) given_ = converter_from(loose_name(encoding));  // the user may write "latin-1"
  if (!given_)
    throw Error(subject_ + ": the encoding " + quoted_start(encoding) + " is unknown. `iconv -l` lists the names");
}

RecordText::Converter RecordText::converter_from(const std::string& encoding) {
  void* const converter = iconv_open("UTF-8", encoding.c_str());
  return Converter(reinterpret_cast<std::intptr_t>(converter) == -1 ? nullptr : converter);
}

// Leaves an incomplete character in `input`. An invalid byte becomes invalid UTF-8, so that its record fails.
void RecordText::convert(const Converter& converter, std::string& input, std::string& output) {
  char* in = input.data();
  std::size_t left = input.size();
  for (bool is_incomplete = false; left > 0 && !is_incomplete;) {
    std::array<char, 4096> piece;
    char* out = piece.data();
    std::size_t room = piece.size();
    const int error = iconv(converter.get(), &in, &left, &out, &room) == static_cast<std::size_t>(-1) ? errno : 0;
    output.append(piece.data(), out);
    is_incomplete = error == EINVAL;
    if (error != EILSEQ) continue;
    output += kNeverInUtf8;
    ++in;
    --left;
  }
  input.erase(0, input.size() - left);
}

void RecordText::append(std::string_view bytes) {
  is_at_end_ = false;
  refuse_other_formats(bytes);
  if (!given_) return add(decoder_.decode(bytes));
  std::string converted;
  convert(given_, unconverted_.append(bytes), converted);
  add(decoder_.decode(converted));
}

void RecordText::end() {
  is_at_end_ = true;
  add(decoder_.finish());
  if (!std::exchange(unconverted_, {}).empty()) add({&kNeverInUtf8, 1});
}

std::optional<std::size_t> RecordText::unused_bytes() const {
  if (given_ || guess_ == Guess::kWestern || !decoder_.is_plain()) return std::nullopt;
  return text_.size() - consumed_ + run_.size();
}

void RecordText::resume(bool is_known_as_utf8) {
  if (given_) {
    // The position was found by reading line ends as ASCII, so it means nothing in an encoding such as UTF-16.
    std::string line_end = "\r\n";
    std::string converted;
    convert(given_, line_end, converted);
    if (converted != "\r\n")
      throw Error(
          "its option encoding is new, so it cannot continue in the middle of the file. Remove that option, or start "
          "afresh with PENSTOCK_START_AFRESH=1");
  }
  decoder_.set_plain();
  start_.assign(kFormatBytes, ' ');  // turns refuse_other_formats() off, because this is not the start of the file
  run_.clear();
  consumed_ = text_.size();
  guess_ = is_known_as_utf8 || given_ ? Guess::kOther : Guess::kNone;
  is_at_end_ = false;
}

void RecordText::refuse_other_formats(std::string_view bytes) {
  if (start_.size() == kFormatBytes) return;
  start_.append(bytes.substr(0, kFormatBytes - start_.size()));
  for (const OtherFormat& format : kOtherFormats) {
    if (start_.starts_with(format.start)) throw UnreadableFile(subject_ + ": the file is " + format.advice);
  }
}

// Appends decoded text. It erases the consumed text only if the rest is no larger, so that the total cost stays linear.
void RecordText::add(std::string_view decoded) {
  if (consumed_ >= text_.size() - consumed_) {
    text_.erase(0, consumed_);
    erased_ += std::exchange(consumed_, 0);
  }
  // ASCII goes directly to the text. Other bytes wait in run_ until ASCII follows, which may be in a later call.
  while (checks_ && !decoded.empty()) {
    const std::size_t ascii = ascii_prefix(decoded);
    if (ascii > 0) add_run();
    text_.append(decoded.substr(0, ascii));
    const auto* const run = decoded.begin() + ascii;
    const auto* const after = std::find_if_not(run, decoded.end(), is_above_ascii);
    run_.append(run, after);
    decoded = {after, decoded.end()};
  }
  text_.append(decoded);
  if (is_at_end_ || run_.size() > kLongestRun) add_run();
  if (text_.capacity() < text_.size() + kPadding) text_.reserve(text_.size() + kPadding);
}

// Moves a *run*, a sequence of bytes above ASCII, to the text. The first run decides the encoding: the file is Western
// if that run is short and no valid UTF-8. Western text can be valid UTF-8 by chance, such as "é»". So in a Western
// file, a short run counts as UTF-8 only if it begins with a character of Latin-1, such as the usual accents.
void RecordText::add_run() {
  if (run_.empty()) return;
  const bool is_short = run_.size() <= kLongestWesternRun;
  const bool is_valid = is_utf8(run_) && !(guess_ == Guess::kWestern && is_short && (run_[0] & 0xFE) != 0xC2);
  // The run is not Western, so it stays as it is. If it is invalid, its record fails later.
  if (is_valid || !is_short || guess_ == Guess::kOther) {
    if (guess_ == Guess::kNone) guess_ = Guess::kOther;
    has_invalid_bytes_ = has_invalid_bytes_ || !is_valid;
    text_ += run_;
    return run_.clear();
  }
  // The run is Western. The first such run opens the converter and logs the warning.
  if (std::exchange(guess_, Guess::kWestern) == Guess::kNone) {
    western_ = converter_from("WINDOWS-1252");
    if (!western_) throw UnreadableFile(subject_ + ": the file is not UTF-8, and this system cannot convert it");
    warn_of_input(
        subject_ +
        ": the file is not UTF-8, so it is read as Windows-1252 (Latin-1). Set the option encoding to confirm or "
        "change that");
  }
  const std::size_t before = text_.size();
  convert(western_, run_, text_);
  has_invalid_bytes_ = has_invalid_bytes_ || text_.find(kNeverInUtf8, before) != std::string::npos;
}

}  // namespace penstock::detail
