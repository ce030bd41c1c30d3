// A client or worker talks to the scheduler through one long gRPC call. If that call breaks, the peer continues its
// session with a new call. So the two are separate objects: a SessionCall only reads and writes the bytes of one call,
// and its Session (peer.hpp) has the state that outlives the call.
#pragma once

#include <grpcpp/grpcpp.h>

#include <memory>
#include <utility>

#include "penstock/detail/mutex.hpp"
#include "proto/link/server_call.hpp"

namespace penstock::scheduler {

// Carries the messages of one gRPC call for a Session. At most one read and one write are pending. The object keeps
// itself alive from start() until gRPC has finished with it. It is thread-safe.
class SessionCall final : public proto_service::Call, public std::enable_shared_from_this<SessionCall> {
 public:
  // Receives the events of a call. Its functions are called without a lock, on the threads that poll gRPC for events.
  class Session {
   public:
    virtual ~Session() = default;
    // A SessionCall delivers one message at a time.
    virtual void was_read(SessionCall& call, const grpc::ByteBuffer& message) = 0;
    virtual void was_written(SessionCall& call) = 0;
    // Nothing more can be read, so the session must call end() or drop().
    virtual void was_closed(SessionCall& call) = 0;
    virtual void has_ended(SessionCall& call) = 0;  // No further function is called for this call.
  };

  explicit SessionCall(proto_service::AcceptedPtr call) : Call(std::move(call)) {}

  void start(std::shared_ptr<Session> session) {
    self_ = shared_from_this();
    session_ = std::move(session);
    read(read_);
  }
  // Gives the call to another session, as when its first message asks to resume an earlier one. That is allowed only
  // while the first message is being handled, and before the first send().
  void hand_to(std::shared_ptr<Session> session) { session_ = std::move(session); }

  // Takes the bytes and writes them. Wait for was_written() before the next send(). It does nothing after end() or
  // drop().
  void send(grpc::ByteBuffer& message) {
    const detail::MutexLock lock(mutex_);
    if (is_closed_) return;
    is_writing_ = true;
    written_.Swap(&message);
    write(written_);
  }

  // Tells the peer that its session is over. If a write is pending, it cancels the call instead, and the status is
  // lost, because that write might never end.
  void end(const grpc::Status& status) { close(status, false); }
  // Ends the connection without a status, as a broken network does.
  void drop() { close(grpc::Status::CANCELLED, true); }

 private:
  // A call must not be finished during a write. So a pending write is cancelled, and on_written() finishes the call.
  void close(const grpc::Status& status, bool drops) {
    const detail::MutexLock lock(mutex_);
    if (std::exchange(is_closed_, true)) return;
    if (drops || is_writing_) cancel();
    if (!is_writing_) finish(status);
  }

  void on_read(bool ok) override {
    // The copy keeps the session alive if it hands this call over.
    const std::shared_ptr<Session> session = session_;
    if (!ok) return session->was_closed(*this);
    session->was_read(*this, read_);
    read_.Clear();
    read_soon(read_);
  }

  void on_written(bool ok) override {
    written_.Clear();
    {
      const detail::MutexLock lock(mutex_);
      is_writing_ = false;
      if (is_closed_) return finish(grpc::Status::CANCELLED);
    }
    if (ok) session_->was_written(*this);
  }

  void on_done() override {
    const std::shared_ptr<SessionCall> self = std::move(self_);
    std::exchange(session_, nullptr)->has_ended(*this);
  }

  std::shared_ptr<SessionCall> self_;
  std::shared_ptr<Session> session_;
  grpc::ByteBuffer read_;     // The pending read uses this buffer.
  grpc::ByteBuffer written_;  // The pending write uses this buffer.
  detail::Mutex mutex_;
  bool is_writing_ PENSTOCK_GUARDED_BY(mutex_) = false;
  bool is_closed_ PENSTOCK_GUARDED_BY(mutex_) = false;
};

}  // namespace penstock::scheduler
