// The parsers of text formats understand only UTF-8, but a file may be in UTF-16 or UTF-32. They pass its chunks
// through a TextDecoder, which detects the encoding and converts the text to UTF-8.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace penstock::detail {

// The first bytes decide the encoding. A byte order mark means UTF-8, UTF-16 or UTF-32, and is removed. Without one, a
// text is UTF-16 if every second byte of its first four characters, or of a shorter first line, is 0. All other text is
// passed on unchanged. Invalid UTF-16 and UTF-32 becomes U+FFFD.
//
// The result does not depend on where the chunks end. One decoder decodes one text. Not thread-safe.
class TextDecoder {
 public:
  // The encoding is known after this many bytes.
  static constexpr std::size_t kStartBytes = 8;
  // Every code unit starts at a multiple of its size, which is at most this.
  static constexpr std::size_t kMaxUnitBytes = 4;

  // Returns the text of all complete characters. The view is valid until the next call, and as long as `bytes`.
  std::string_view decode(std::string_view bytes);
  // Returns the text that is left at the end of the input.
  std::string_view finish();
  // Drops an incomplete character, before the input continues at the start of another code unit.
  void drop_pending() { pending_.clear(); }
  // Whether it passes all further bytes on unchanged.
  bool is_plain() const { return encoding_ && encoding_->unit_bytes == 1; }
  // Turns the detection and the conversion off, for a parser that continues in the middle of a UTF-8 file.
  void set_plain() {
    encoding_ = Encoding{1, false};
    pending_.clear();
  }

 private:
  struct Encoding {
    std::size_t unit_bytes;  // 1 for UTF-8, 2 for UTF-16, and 4 for UTF-32
    bool big_endian;
  };

  void detect(bool at_end);
  std::string_view convert(bool at_end);
  char32_t unit_at(std::size_t at) const;

  std::optional<Encoding> encoding_;
  std::string pending_;  // the input that is not converted yet
  std::string text_;
};

}  // namespace penstock::detail
