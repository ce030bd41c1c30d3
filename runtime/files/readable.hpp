// Waits until a descriptor is readable or a time has passed on the loop.
#pragma once

#include <asio/awaitable.hpp>
#include <asio/posix/stream_descriptor.hpp>
#include <memory>
#include <optional>
#include <vector>

#include "penstock/loop.hpp"

namespace penstock::detail {

// Returns when one of the descriptors is readable, or when `longest` has passed on the loop. A descriptor at its end is
// readable. Works for pipes, inotify and pidfds, not for regular files. The descriptors must outlive the wait. Throws
// std::system_error (operation_aborted) if cancelled. Call it on the loop's thread.
asio::awaitable<void> until_readable(std::shared_ptr<Loop> loop,
                                     std::vector<asio::posix::stream_descriptor*> descriptors,
                                     std::optional<Duration> longest);

}  // namespace penstock::detail
