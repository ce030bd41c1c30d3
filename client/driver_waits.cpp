// Lets a thread that waits for a task read the client's connection itself. That saves the hand-offs to the poller's thread
// and back.
#include <chrono>
#include <memory>
#include <utility>

#include "client/driver.hpp"
#include "penstock/detail/fork.hpp"
#include "penstock/detail/tasks/task_host.hpp"
#include "runtime/tasks/program_events.hpp"

namespace penstock {
namespace {

// The handlers of the poller must not see the thread of a task or a loop, and must not run within one another.
bool may_read_connection() {
  return detail::task_context().host == nullptr && Loop::current() == nullptr && !proto_link::CallbackThread::here() &&
         !detail::cluster_stayed_in_parent();
}

// Returns at the latest when the cell has settled.
void read_connection(const std::shared_ptr<proto_link::Poller>& poller, detail::Cell& cell) noexcept {
  using Clock = std::chrono::steady_clock;
  // After this time a hand-off no longer matters, so the next message gives the connection back.
  constexpr std::chrono::milliseconds kLongestTurn{2};
  // A thread that has come back this soon will probably do so again, so the poller's thread need not wake up meanwhile.
  constexpr std::chrono::microseconds kShortAbsence{300};
  static thread_local Clock::time_point last_left;
  const Clock::time_point begin = Clock::now();
  cell.watch([poller] { poller->interrupt(); });
  poller->stand_in([&] { return cell.settled() || Clock::now() - begin > kLongestTurn; });
  if (begin - std::exchange(last_left, Clock::now()) > kShortAbsence || !cell.settled()) poller->hand_back();
}

}  // namespace

std::shared_ptr<proto_link::Poller> client::Driver::poller_of_session() const {
  const detail::MutexLock lock(mutex_);
  return state_.session != nullptr ? state_.session->shared_poller() : nullptr;
}

// It does not hold the port while it waits, because a future must not keep its client open.
void detail::wait_for_cell(const std::weak_ptr<TaskPort>& port, Cell& cell) {
  std::shared_ptr<proto_link::Poller> poller;
  if (!cell.settled() && may_read_connection()) {
    if (const PortPtr client = port.lock()) poller = client->poller_of_session();
  }
  if (poller != nullptr && poller->has_one_thread()) {
    note_wait();
    read_connection(poller, cell);
    if (cell.settled()) return;
  }
  poller.reset();
  cell.wait();
}

}  // namespace penstock
