// Lets streams and clients finish their work when the program exits, and lets them change its status. Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace penstock::client {

// Streams finish first, because their functions may submit tasks.
enum class ExitStage : std::uint8_t { kStreams, kClients };

// Calls `finish` during exit(0), unless the result has been destroyed by then. On the main thread, that happens before
// the destructors of static objects. It does nothing within a task, because the task's own end waits instead.
std::shared_ptr<void> finish_at_exit(ExitStage stage, std::function<void()> finish);

// Whether the end of a stream or a client need not wait: in the child of a fork(), or in an exit with another status.
bool abandons_work();

// Logs why requested work has not happened, and turns the exit status 0 into 1.
void fail_program(const std::string& why);

}  // namespace penstock::client
