// The exception with which the readers of this library refuse a message. The public functions turn it into a RecordError.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "penstock/formats/record_error.hpp"
#include "runtime/formats/names.hpp"

namespace penstock::schemas {

// The path grows while the exception leaves the nested values.
struct Mismatch {
  std::string why;
  std::string path = {};

  // Puts the name of a field, or an index such as "[2]", before the path.
  void within(std::string_view part) {
    constexpr std::size_t kLongestPath = 200;
    if (path.size() > kLongestPath) return;
    path = std::string(part.substr(0, kLongestPath)) + (path.empty() || path.front() == '[' ? "" : ".") + path;
  }
};

[[noreturn]] inline void refuse_value(std::string_view text, std::string_view why) {
  throw Mismatch{detail::quoted_start(text) + " " + std::string(why)};
}

// Calls the function that reads or writes one part of a value, and names that part in its Mismatch.
template <class Read>
[[gnu::always_inline]] inline void in_part(std::string_view part, const Read& read) {
  try {
    read();
  } catch (Mismatch& mismatch) {
    mismatch.within(part);
    throw;
  }
}

// Calls read() for the public function with this name. `record` has the bytes of the message.
template <class Read>
[[gnu::always_inline]] inline auto with_record_error(const char* call, const std::string& record, const Read& read) {
  try {
    return read();
  } catch (const Mismatch& mismatch) {
    const std::string where = mismatch.path.empty() ? "" : "field " + detail::quoted_start(mismatch.path) + ": ";
    throw RecordError(call + (": " + where) + mismatch.why, record, "", 0, mismatch.path);
  }
}

}  // namespace penstock::schemas
