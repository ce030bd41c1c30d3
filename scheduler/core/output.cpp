// The part of the scheduler's Core that lets users see what their tasks print on workers. It forwards the lines to the
// client that has caused the tasks (their account), if that client wants them. Beyond a limit, lines are only counted,
// so that tasks that print a lot cannot flood the client.
#include <algorithm>
#include <utility>

#include "proto/process_names.hpp"
#include "scheduler/core/state.hpp"

namespace penstock::scheduler {
namespace {

// One client gets at most this much output between two heartbeats, from all workers together.
constexpr std::size_t kMostOutputBytes = std::size_t{1} << 20;

// A message has about this size without its lines.
constexpr std::size_t kOutputOverheadBytes = 64;

}  // namespace

// Forwards the lines of one worker. hear() notes that this worker is alive, and returns null if it is unknown.
void Core::State::on(TasksPrinted& event) {
  const Worker* const worker = hear(event.worker);
  Client* const client = clients.find(event.account);
  if (worker == nullptr || client == nullptr || !client->account.shows_output) return;
  const std::size_t bytes = event.lines.size() + kOutputOverheadBytes;
  if (client->output_bytes + bytes > kMostOutputBytes) {
    client->dropped_lines += event.dropped + static_cast<std::uint64_t>(std::ranges::count(event.lines, '\n'));
    return;
  }
  client->output_bytes += bytes;
  emit(SendOutput{client->id, proto_processes::public_name(worker->name), std::move(event.lines), event.dropped});
}

// Gives each client a new allowance for output, and tells it how many lines were dropped.
void Core::State::renew_output_limits() {
  clients.for_each([this](Client& client) {
    client.output_bytes = 0;
    if (client.dropped_lines > 0) emit(SendOutput{client.id, "", "", std::exchange(client.dropped_lines, 0)});
  });
}

}  // namespace penstock::scheduler
