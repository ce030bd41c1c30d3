// Names and errors come from other processes, so they may be very long or contain control characters. The scheduler
// uses these helpers to put such texts into its messages, log lines and pages.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace penstock::scheduler {

inline constexpr std::size_t kLongestName = 256;  // in_quotes() shortens a name to this many bytes.

// Returns at most `limit` bytes of the text, with an ellipsis if it was longer. Never cuts a UTF-8 character apart.
std::string shortened(std::string_view text, std::size_t limit);

// Returns the last 4096 bytes, because the end of a dead worker's output says most about its death.
std::string last_part(std::string_view text);

// Puts a name from outside in single quotes, shortened and without control characters.
std::string in_quotes(std::string_view name);

// Returns "1 task" or "2 tasks".
std::string counted(std::size_t count, std::string_view noun);

}  // namespace penstock::scheduler
