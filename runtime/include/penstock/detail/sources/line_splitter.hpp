// Splits bytes that arrive in chunks into lines.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "penstock/size.hpp"

namespace penstock::detail {

// Call next() after each append(), until it returns nothing:
//
//   splitter.append(chunk);
//   while (auto line = splitter.next()) ...
//
// Memory is then limited to one line of max_line_bytes and the last chunk. The cost is linear in the number of bytes,
// even if a line arrives in many chunks. Not thread-safe.
class LineSplitter {
 public:
  // `subject` is the start of error messages, such as "from_textfile('a.txt')". Throws Error if the delimiter is empty
  // or max_line_bytes is below 1. With `drops_return`, a \r at the end of a line does not belong to the line.
  LineSplitter(std::string subject, std::string delimiter, Size max_line_bytes, bool drops_return = false);

  void append(std::string_view bytes);

  // Returns the next line without its delimiter, or nothing if more bytes are needed. Throws Error once for each line
  // longer than max_line_bytes, as soon as the limit is exceeded, and skips that line.
  std::optional<std::string> next();

  // At the end of the input, returns the rest as a line without a delimiter, or nothing if there is no rest. Call it
  // after next() has returned nothing. Throws like next(). Afterwards the splitter is empty and can be used again.
  std::optional<std::string> rest();

  // Skips the current line without an error, including its bytes that have not arrived yet.
  void skip_line() { overlong_ = true; }

  bool is_skipping() const { return overlong_; }

  // For a caller that finds lines itself: the bytes from the start of the next line, or none if next() has begun that line.
  std::string_view untouched() const {
    return overlong_ || searched_ > begin_ ? std::string_view() : std::string_view(bytes_).substr(begin_);
  }
  void drop(std::size_t bytes) { drop_to(begin_ + bytes); }
  std::size_t max_line_bytes() const { return max_line_bytes_; }

  // Discards all bytes.
  void clear();

  // The number of stored bytes.
  std::size_t size() const { return bytes_.size() - begin_; }

 private:
  bool skip_overlong();
  std::size_t length_to(std::size_t end) const;
  std::string take(std::size_t end, std::size_t skip);
  void drop_to(std::size_t end);
  [[noreturn]] void throw_too_long() const;

  const std::string subject_;
  const std::string delimiter_;
  const std::size_t max_line_bytes_;
  const bool drops_return_;
  std::string bytes_;
  std::size_t begin_ = 0;     // start of the current line
  std::size_t searched_ = 0;  // no delimiter starts before this position
  bool overlong_ = false;     // whether the rest of a line is being skipped
};

}  // namespace penstock::detail
