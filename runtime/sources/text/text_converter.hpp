// The parsers of text formats understand only UTF-8. They pass the chunks of a file through a TextConverter, which
// converts them if the user has set the option `encoding`, and removes a byte order mark.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

namespace penstock::detail {

// Converts one text. The result does not depend on where the chunks end. Bytes that are invalid in the encoding become
// invalid UTF-8, so that their record fails. Not thread-safe.
class TextConverter {
 public:
  // `subject` begins messages, and an empty `encoding` means UTF-8. Throws Error if the encoding is unknown.
  TextConverter(std::string subject, const std::string& encoding);

  // Returns the text of all complete characters. The view is valid until the next call, and as long as `bytes`. Throws
  // UnreadableFile if a file without an encoding begins with the mark of UTF-16 or UTF-32.
  std::string_view convert(std::string_view bytes);
  // Returns the text that is left at the end of the input.
  std::string_view finish();
  bool has_encoding() const { return iconv_ != nullptr; }
  // Whether it passes all further bytes on unchanged.
  bool is_plain() const { return !has_encoding() && !is_at_start_; }
  // Continues in the middle of a file that was not converted so far. Throws Error if the encoding does not allow that.
  void resume();

 private:
  struct Close {
    void operator()(void* converter) const;
  };

  void append_converted(std::string_view bytes);

  const std::string subject_;
  std::unique_ptr<void, Close> iconv_;
  std::size_t unit_bytes_ = 1;  // Each character begins at a multiple of this size.
  bool is_at_start_ = true;     // The text may still begin with a byte order mark. text_ keeps it until that is known.
  std::string unconverted_;     // This is an incomplete character.
  std::string text_;
};

}  // namespace penstock::detail
