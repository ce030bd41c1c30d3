// set_log_handler(handler): redirects Penstock's log from standard error to a function.
//
// Worker processes that this program starts, for example with Client::local(), write to the same log. Each line that
// their functions print is logged as kInfo, with the worker's name in front: "local-4711-1: hello".
//
// The environment variable PENSTOCK_LOG_LEVEL sets the lowest level that is logged: debug, info, warn, error or off.
// The default is warn. The case does not matter. Lines that functions print are always logged.
//
// The log is valid UTF-8 and cannot control a terminal. It shows control characters as \u001b, and invalid bytes as \xe9.
//
// Errors: the handler must not throw.
//
// Thread safety: set_log_handler() may be called from any thread. Several threads may call the handler at the same
// time. It should return quickly, because the caller waits for it.
//
// Example:
//
//   penstock::set_log_handler([](penstock::LogLevel level, std::string_view text) {
//     if (level >= penstock::LogLevel::kWarning) show_in_status_bar(std::string(text));
//   });
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

namespace penstock {

// The severity of a message, from lowest to highest.
enum class LogLevel : std::uint8_t { kDebug, kInfo, kWarning, kError };

// Receives one message, without a time stamp: "client: lost the scheduler at 10.0.0.5:8786 ...". It can have several
// lines if it contains the text of an exception. Each further line is indented and begins with "|".
using LogHandler = std::function<void(LogLevel level, std::string_view text)>;

// Passes all log messages to `handler` instead of standard error. An empty handler restores standard error. Any thread.
//
// An old handler may still be running when this function returns. So a handler must own the objects that it uses.
void set_log_handler(LogHandler handler);

namespace detail {

// Logs one line if its level is at least least_logged(). `source` names the part that logs: "stream", "client". Any
// thread.
void log(LogLevel level, std::string_view source, std::string_view text);

// Logs one line, whatever its level.
void write_log(LogLevel level, std::string_view source, std::string_view text);

// Logs one line that another process wrote: a log message, or output of a function there.
void forward_log(std::string_view process, std::string_view line);

// The level in PENSTOCK_LOG_LEVEL. "off" is one above the highest level.
LogLevel least_logged();

}  // namespace detail
}  // namespace penstock
