// Detects whether a text is UTF-8, UTF-16 or UTF-32, and converts it to UTF-8 chunk by chunk.
#include "runtime/sources/text/text_decoder.hpp"

#include <algorithm>
#include <array>
#include <cstdint>

#include "penstock/detail/utf8.hpp"

namespace penstock::detail {
namespace {

constexpr char32_t kReplacementCharacter = 0xFFFD;

struct ByteOrderMark {
  std::string_view bytes;
  std::size_t unit_bytes;
  bool big_endian;
};

// The mark of UTF-32 begins with that of UTF-16, so UTF-32 comes first.
constexpr std::array<ByteOrderMark, 5> kByteOrderMarks{{{{"\xEF\xBB\xBF", 3}, 1, false},
                                                        {{"\xFF\xFE\0\0", 4}, 4, false},
                                                        {{"\0\0\xFE\xFF", 4}, 4, true},
                                                        {{"\xFF\xFE", 2}, 2, false},
                                                        {{"\xFE\xFF", 2}, 2, true}}};

enum class Resembles : std::uint8_t { kNo, kSoFar, kYes };

// Says whether a text without a byte order mark begins like UTF-16, with a zero in every second byte. kSoFar means that
// the text is too short to tell.
Resembles resembles_utf16(std::string_view start, bool big_endian) {
  if (start == "\n") return Resembles::kNo;  // a tail must not hold back an empty first line
  // The high byte of each pair must be 0, and the low byte must not. A line end stops the test early.
  const std::size_t high = big_endian ? 0 : 1;
  for (std::size_t at = 0; at < TextDecoder::kStartBytes; ++at) {
    if (at == start.size()) return Resembles::kSoFar;
    if ((start[at] == '\0') != (at % 2 == high)) return Resembles::kNo;
    if (at % 2 == 1 && start[at - high] == '\n') break;
  }
  return Resembles::kYes;
}

bool is_high_surrogate(char32_t unit) { return unit >= 0xD800 && unit < 0xDC00; }
bool is_low_surrogate(char32_t unit) { return unit >= 0xDC00 && unit < 0xE000; }

void append_character(std::string& text, char32_t code) {
  if (code > 0x10FFFF || is_high_surrogate(code) || is_low_surrogate(code)) code = kReplacementCharacter;
  append_utf8(text, code);
}

}  // namespace

std::string_view TextDecoder::decode(std::string_view bytes) {
  if (encoding_ && encoding_->unit_bytes == 1) return bytes;
  pending_.append(bytes);
  return convert(false);
}

std::string_view TextDecoder::finish() { return convert(true); }

// Leaves the encoding unknown if more bytes may change the answer.
void TextDecoder::detect(bool at_end) {
  for (const auto& mark : kByteOrderMarks) {
    if (pending_.starts_with(mark.bytes)) {
      pending_.erase(0, mark.bytes.size());
      encoding_ = Encoding{mark.unit_bytes, mark.big_endian};
      return;
    }
    if (!at_end && mark.bytes.starts_with(pending_)) return;
  }
  for (const bool big_endian : {false, true}) {
    const Resembles answer = resembles_utf16(pending_, big_endian);
    if (answer == Resembles::kYes) encoding_ = Encoding{2, big_endian};
    if (answer == Resembles::kYes || (answer == Resembles::kSoFar && !at_end)) return;
  }
  encoding_ = Encoding{1, false};
}

// Converts the complete characters of pending_, and leaves the rest there. With `at_end`, that rest becomes U+FFFD.
std::string_view TextDecoder::convert(bool at_end) {
  text_.clear();
  if (!encoding_) detect(at_end);
  if (!encoding_) return text_;
  const std::size_t unit = encoding_->unit_bytes;
  if (unit == 1) {
    text_.swap(pending_);
    return text_;
  }
  std::size_t at = 0;
  for (; at + unit <= pending_.size(); at += unit) {
    char32_t code = unit_at(at);
    // UTF-16 writes a character above U+FFFF as two units, a high and a low surrogate. The second may still be missing.
    if (unit == 2 && is_high_surrogate(code)) {
      if (at + 2 * unit > pending_.size()) break;
      if (const char32_t low = unit_at(at + unit); is_low_surrogate(low)) {
        code = 0x10000 + ((code - 0xD800) << 10U) + (low - 0xDC00);
        at += unit;
      }
    }
    append_character(text_, code);
  }
  if (at_end && at < pending_.size()) append_character(text_, kReplacementCharacter);
  pending_.erase(0, at_end ? pending_.size() : at);
  return text_;
}

// Returns the code unit, of 2 or 4 bytes, that begins at this offset of pending_.
char32_t TextDecoder::unit_at(std::size_t at) const {
  const auto [size, big_endian] = *encoding_;
  char32_t unit = 0;
  for (std::size_t i = 0; i < size; ++i) {
    unit = (unit << 8U) | static_cast<unsigned char>(pending_[at + (big_endian ? i : size - 1 - i)]);
  }
  return unit;
}

}  // namespace penstock::detail
