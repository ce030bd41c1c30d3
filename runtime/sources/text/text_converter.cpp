// Converts the text of a file to UTF-8 with iconv.
#include "runtime/sources/text/text_converter.hpp"

#include <iconv.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <utility>

#include "absl/strings/ascii.h"
#include "runtime/sources/text/file_parser.hpp"

namespace penstock::detail {
namespace {

constexpr char kNeverInUtf8 = '\xFF';
constexpr std::string_view kMarkOfUtf8 = "\xEF\xBB\xBF";

struct WideMark {
  std::string_view bytes;
  const char* bits;
};
// The first mark begins with the third one.
constexpr std::array<WideMark, 4> kWideMarks{
    {{{"\xFF\xFE\0\0", 4}, "32"}, {{"\0\0\xFE\xFF", 4}, "32"}, {"\xFF\xFE", "16"}, {"\xFE\xFF", "16"}}};

}  // namespace

void TextConverter::Close::operator()(void* converter) const { iconv_close(converter); }

TextConverter::TextConverter(std::string subject, const std::string& encoding) : subject_(std::move(subject)) {
  if (encoding.empty()) return;
  // iconv knows "latin1", but people also write "latin-1".
  std::string plain = absl::AsciiStrToLower(encoding);
  std::erase_if(plain, [](char each) { return absl::ascii_isalnum(each) == 0; });
  for (const std::string& name : {encoding, plain}) {
    if (void* const opened = iconv_ || name.empty() ? nullptr : iconv_open("UTF-8", name.c_str());
        opened != nullptr && reinterpret_cast<std::intptr_t>(opened) != -1)
      iconv_.reset(opened);
  }
  if (!iconv_) throw Error(subject_ + ": the encoding \"" + encoding + "\" is unknown. `iconv -l` lists the names");
  if (plain.starts_with("utf16")) unit_bytes_ = 2;
  if (plain.starts_with("utf32")) unit_bytes_ = 4;
}

std::string_view TextConverter::convert(std::string_view bytes) {
  if (is_plain()) return bytes;
  if (!is_at_start_) text_.clear();
  append_converted(bytes);
  if (!is_at_start_) return text_;
  bool may_become_mark = false;
  for (const auto& [mark, bits] : kWideMarks) {
    if (!iconv_ && text_.starts_with(mark))
      throw UnreadableFile(subject_ + ": the file is UTF-" + bits + ". Set the option encoding to \"utf-" + bits +
                           "\". If other files are UTF-8, convert this one with iconv instead");
    may_become_mark |= !iconv_ && mark.starts_with(text_);
  }
  if (may_become_mark) return {};
  if (text_.size() < kMarkOfUtf8.size() && kMarkOfUtf8.starts_with(text_)) return {};
  is_at_start_ = false;
  return std::string_view(text_).substr(text_.starts_with(kMarkOfUtf8) ? kMarkOfUtf8.size() : 0);
}

std::string_view TextConverter::finish() {
  if (!std::exchange(is_at_start_, false)) text_.clear();
  if (!std::exchange(unconverted_, {}).empty()) text_ += kNeverInUtf8;
  return text_;
}

// The saved position was found by reading line ends as ASCII, so it means nothing in an encoding such as UTF-16.
void TextConverter::resume() {
  is_at_start_ = false;
  if (convert("\r\n") == "\r\n") return;
  throw Error(
      "its option encoding is new, so it cannot continue in the middle of the file. Remove that option, or start "
      "afresh "
      "with PENSTOCK_START_AFRESH=1");
}

void TextConverter::append_converted(std::string_view bytes) {
  if (!iconv_) return static_cast<void>(text_ += bytes);
  char* in = unconverted_.append(bytes).data();
  std::size_t left = unconverted_.size();
  for (int error = 0; left > 0 && error != EINVAL;) {
    std::array<char, 4096> piece;
    char* out = piece.data();
    std::size_t room = piece.size();
    error = iconv(iconv_.get(), &in, &left, &out, &room) == static_cast<std::size_t>(-1) ? errno : 0;
    text_.append(piece.data(), out);
    if (error != EILSEQ) continue;
    text_ += kNeverInUtf8;
    const std::size_t invalid = std::min(unit_bytes_, left);
    in += invalid;
    left -= invalid;
  }
  unconverted_.erase(0, unconverted_.size() - left);
}

}  // namespace penstock::detail
