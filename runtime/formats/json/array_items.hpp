// Lets from_jsonl() read a file that is one large JSON array, such as [{"id":1},{"id":2}], without loading all of it.
// This code finds where each item begins and ends, while the text arrives piece by piece. It does not validate the
// text: the JSON parser does that for each item.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

namespace penstock::detail {

// Whether a file begins with an array of objects. Returns nothing if more text is needed. `is_last` says that `text` is
// the whole file.
std::optional<bool> begins_with_array(std::string_view text, bool is_last);

// A scanner that tracks brackets and strings. Its user calls skip_gap() between items, and scan() while is_in_item().
// After the array, further arrays and JSON Lines may follow. Not thread-safe.
class ArrayItems {
 public:
  // The scanner is *open* while it is between the [ and the ] of the outer array.
  explicit ArrayItems(bool is_open) : is_open_(is_open) {}

  bool is_open() const { return is_open_; }
  bool is_in_item() const { return is_in_item_; }

  // Passes the spaces, commas and outer brackets before the next item, and returns their number of bytes.
  std::size_t skip_gap(std::string_view text);
  // Continues the item with this text. Returns the number of bytes that belong to it.
  std::size_t scan(std::string_view text);

 private:
  bool is_open_;
  bool is_in_item_ = false;
  bool is_in_string_ = false;
  bool is_escaped_ = false;  // the previous character is a backslash that escapes the next one
  std::size_t depth_ = 0;    // the open brackets within the item
};

}  // namespace penstock::detail
