// The last line of a terminal, which a progress bar rewrites.
#pragma once

#include <atomic>

namespace penstock::detail {

inline constexpr const char* kEraseStatusLine = "\r\033[K";

// While it is not 0, the log erases the line before it writes.
inline std::atomic<int> shown_status_lines{0};

}  // namespace penstock::detail
