// Sends a client's or a worker's messages to the scheduler, and continues on a new connection if one breaks. It also
// ends the session with a *farewell*, a packet that tells the scheduler not to wait for a reconnect.
#include "proto/link/session.hpp"

#include <cstdlib>
#include <vector>

#include "penstock/detail/fork.hpp"

namespace penstock::proto_link {
namespace {

// How long exit() waits for the last packets of all sessions to leave.
constexpr std::chrono::seconds kLongestExit{1};

// The sessions that end_at_exit() has registered. The list is never destroyed, because a handler of exit() reads it.
struct SessionsAtExit {
  detail::Mutex mutex;
  std::vector<std::weak_ptr<SessionBase>> all PENSTOCK_GUARDED_BY(mutex);
};

SessionsAtExit& sessions_at_exit() {
  static auto* const sessions = new SessionsAtExit;
  return *sessions;
}

}  // namespace

SessionBase::SessionBase(std::shared_ptr<Connection> connection, std::string key)
    : key_(std::move(key)), poller_(connection->poller()), connection_(std::move(connection)) {}

// ---- sending ------------------------------------------------------------------------------------

// A resumable session queues the batch, which then leaves in packets. Any other session writes it as one message.
void SessionBase::send_bytes(proto_frame::Slices batch) {
  const detail::MutexLock lock(mutex_);
  owner_waits_ = true;
  if (is_resumable()) {
    packets_.add(std::move(batch));
    write_next();
  } else if (connection_) {
    grpc::ByteBuffer message = proto_frame::buffer_of(std::move(batch));
    connection_->write(message);
  }
}

void SessionBase::hurry_cancel(std::uint64_t task) {
  if (!is_resumable()) return;
  const detail::MutexLock lock(mutex_);
  packets_.hurry_cancel(task);
  write_next();
}

void SessionBase::beat() {
  const detail::MutexLock lock(mutex_);
  packets_.beat();
}

void SessionBase::flush() {
  if (!is_resumable()) return;
  const detail::MutexLock lock(mutex_);
  write_next();
}

// Writes the next packet, unless a write is pending. After the farewell, it ends the connection instead: at once after
// say_goodbye(), and after the last batch after finish().
void SessionBase::write_next() {
  if (is_writing_ || !connection_) return;
  if (farewell_ == Farewell::kSent && (is_hung_up_ || (is_finished_ && !packets_.has_unsent())))
    return connection_->finish();
  grpc::ByteBuffer packet;
  if (!packets_.next(packet)) return;
  if (farewell_ == Farewell::kDue) farewell_ = Farewell::kSent;
  is_writing_ = true;
  connection_->write(packet);
}

bool SessionBase::was_written() {
  const detail::MutexLock lock(mutex_);
  is_writing_ = false;
  if (farewell_ == Farewell::kSent) farewell_left_.notify_all();
  // The owner is told only once, when the last piece of its batch has been written.
  return !packets_.has_unsent() && std::exchange(owner_waits_, false);
}

std::optional<Arrival> SessionBase::take(const grpc::ByteBuffer& message) {
  if (!is_resumable()) return Arrival{proto_frame::slices_of(message), {}};
  const detail::MutexLock lock(mutex_);
  if (farewell_ == Farewell::kSent) farewell_left_.notify_all();
  return packets_.take(message);
}

// ---- connections --------------------------------------------------------------------------------

v1::Resume SessionBase::next_resume() {
  const detail::MutexLock lock(mutex_);
  v1::Resume resume;
  resume.set_session_key(key_);
  resume.set_received(packets_.received());
  resume.set_attempt(++attempts_);
  return resume;
}

bool SessionBase::attach(std::shared_ptr<Connection> connection, std::uint64_t received) {
  const detail::MutexLock lock(mutex_);
  if (!packets_.resume(received)) return false;
  connection_ = std::move(connection);
  if (farewell_ == Farewell::kSent) farewell_ = Farewell::kDue;  // the old connection may have lost it
  write_next();
  return true;
}

void SessionBase::detach() {
  std::shared_ptr<Connection> ended;  // destroyed after the lock
  const detail::MutexLock lock(mutex_);
  ended.swap(connection_);
  is_writing_ = false;
  farewell_left_.notify_all();
}

// ---- the end ------------------------------------------------------------------------------------

void SessionBase::finish() {
  const detail::MutexLock lock(mutex_);
  is_finished_ = true;
  if (is_resumable()) return begin_farewell();
  if (connection_) connection_->finish();
}

void SessionBase::say_goodbye() {
  const detail::MutexLock lock(mutex_);
  is_hung_up_ = true;
  begin_farewell();
}

// Sends the *farewell*, a packet which says that this end will not resume the session.
void SessionBase::begin_farewell() {
  if (farewell_ == Farewell::kNone) farewell_ = Farewell::kDue;
  packets_.note_last_connection();
  write_next();
}

// Sends the farewell during exit(), and waits until it has left. The session stays usable, because the destructors of
// static objects may still need it.
void SessionBase::note_exit(Connection::Clock::time_point deadline) {
  detail::UniqueLock lock(mutex_);
  const std::uint64_t position = packets_.sent();
  begin_farewell();
  // The end of the process may reset the connection, which discards a farewell that waits behind large pieces.
  farewell_left_.wait_until(lock.native(), deadline, [&]() PENSTOCK_REQUIRES(mutex_) {
    return !connection_ || (farewell_ == Farewell::kSent && !is_writing_ && !packets_.is_queued(position));
  });
}

void SessionBase::end_at_exit(const std::shared_ptr<SessionBase>& session) {
  // The first call registers one handler of exit(), which sends the farewells of all sessions.
  [[maybe_unused]] static const int registered = std::atexit([] {
    // In the child of a fork(), the connections belong to the parent, which still uses them.
    if (detail::cluster_stayed_in_parent()) return;
    // With this guard, an object that must wait for its connection to end is deleted on another thread, not here.
    const CallbackThread destroys_no_session;
    const auto deadline = Connection::Clock::now() + kLongestExit;
    const detail::MutexLock lock(sessions_at_exit().mutex);
    for (const std::weak_ptr<SessionBase>& each : sessions_at_exit().all) {
      if (const auto open = each.lock()) open->note_exit(deadline);
    }
  });
  const detail::MutexLock lock(sessions_at_exit().mutex);
  std::erase_if(sessions_at_exit().all, [](const auto& each) { return each.expired(); });
  sessions_at_exit().all.push_back(session);
}

}  // namespace penstock::proto_link
