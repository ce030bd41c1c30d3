// BatchReader::peek() fills many records at once without consuming them, and advance() later consumes some of them. A
// parser with one record in each line must remember between these two calls where the lines end. The parsers of
// from_textfile() and from_jsonl() use PeekedLines for that.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

namespace penstock::detail {

// The lines that the last find() has found. They refer to the text of that call, which must stay unchanged while they
// are used. Not thread-safe.
class PeekedLines {
 public:
  // Finds up to `most` complete lines at the start of the text, and returns their number. Each ends with the byte
  // `end`. It stops before a line of more than `max_bytes`.
  std::size_t find(std::string_view text, char end, std::size_t max_bytes, std::size_t most) {
    text_ = text.substr(0, kMostBytes);
    starts_.assign(1, 0);
    passed_ = 0;
    while (starts_.size() <= most) {
      const std::size_t found = text_.find(end, starts_.back());
      if (found == std::string_view::npos || found - starts_.back() > max_bytes) break;
      starts_.push_back(found + 1);
    }
    return starts_.size() - 1;
  }

  // Returns the line without the byte that ends it.
  std::string_view operator[](std::size_t line) const {
    return {text_.data() + starts_[line], starts_[line + 1] - starts_[line] - 1};
  }

  // Marks this number of further lines as consumed, and returns their size in bytes.
  std::size_t pass(std::size_t lines) {
    passed_ += lines;
    return starts_[passed_] - starts_[passed_ - lines];
  }

 private:
  // The search is limited to this size, because an unfinished line is searched again in each call.
  static constexpr std::size_t kMostBytes = std::size_t{64} << 10;

  std::string_view text_;
  std::vector<std::size_t> starts_ = {0};  // the offset of each line, and the offset after the last one
  std::size_t passed_ = 0;
};

}  // namespace penstock::detail
