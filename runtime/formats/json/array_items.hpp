// Finds the items of a JSON array in a text that arrives piece by piece, so that from_jsonl() can read an array of any
// size. It checks nothing: the parser does that for each item.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

namespace penstock::detail {

// Whether a file begins with an array of objects. Returns nothing if more text is needed.
std::optional<bool> begins_with_array(std::string_view text, bool is_last);

// A scanner that tracks brackets and strings. Its user calls skip_gap() between items, and scan() while is_in_item().
// After the array, further arrays and JSON Lines may follow. Not thread-safe.
class ArrayItems {
 public:
  explicit ArrayItems(bool is_open) : is_open_(is_open) {}

  bool is_open() const { return is_open_; }
  bool is_in_item() const { return is_in_item_; }

  // Returns the number of bytes before the next item.
  std::size_t skip_gap(std::string_view text);
  // Continues the item with this text. Returns the number of bytes that belong to it.
  std::size_t scan(std::string_view text);

 private:
  bool is_open_;
  bool is_in_item_ = false;
  bool is_in_string_ = false;
  bool is_escaped_ = false;
  std::size_t depth_ = 0;
};

}  // namespace penstock::detail
