// One connection of a client or a worker to the scheduler, from its first message to its end. It reads and writes bytes.
#pragma once

#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "penstock/detail/mutex.hpp"
#include "proto/access/credentials.hpp"
#include "proto/link/callback_thread.hpp"
#include "proto/link/poller.hpp"
#include "proto/link/refusals.hpp"
#include "proto/link/renewal.hpp"

namespace penstock::proto_link {

class Connection final {
 public:
  using Clock = std::chrono::steady_clock;

  // Called on the threads of the poller, without a lock.
  class Owner {
   public:
    virtual ~Owner() = default;
    // One call at a time, and only after the first message was written. If it returns false, the connection ends.
    virtual bool received(const std::shared_ptr<Connection>& connection, const grpc::ByteBuffer& message) = 0;
    virtual void written() = 0;  // after write(); the owner can write the next message
    // No other call follows. `is_marked` means that the status comes from the scheduler itself: see refusals.hpp.
    virtual void ended(const grpc::Status& status, bool is_marked) = 0;
  };

  // With the last reference to a channel, gRPC waits for its threads, so the connection must not be destroyed on one of
  // them. This pointer takes care of that.
  static std::shared_ptr<Connection> create(std::shared_ptr<grpc::Channel> channel, std::shared_ptr<Poller> poller,
                                            Owner& owner) {
    std::shared_ptr<Connection> connection(new Connection(std::move(channel), std::move(poller), owner),
                                           [](Connection* last) { CallbackThread::dispose(last); });
    connection->self_ = connection;
    return connection;
  }

  // Sends the first message. `renewal_key` may be empty: see renewal.hpp.
  void start(const char* method, const proto_access::Credentials& credentials, const grpc::ByteBuffer& first,
             const std::string& renewal_key) {
    heard_ = Clock::now().time_since_epoch().count();
    credentials.show(context_);
    if (!renewal_key.empty()) context_.AddMetadata(kSessionKey, renewal_key);
    written_ = first;
    stream_ = stub_.PrepareCall(&context_, method, poller_->queue());
    stream_->StartCall(starting_.start());
  }

  // Takes the bytes. Wait for written() before the next call. Sends nothing if the connection has ended.
  void write(grpc::ByteBuffer& message) {
    const detail::MutexLock lock(mutex_);
    if (closed_) return;
    written_.Swap(&message);
    ++open_;
    stream_->Write(written_, writing_.start());
  }
  // No more messages will be sent. The scheduler then closes the connection. Like write(), it must wait for written().
  void finish() {
    const detail::MutexLock lock(mutex_);
    if (std::exchange(closed_, true)) return;
    ++open_;
    stream_->WritesDone(leaving_.start());
  }
  // The connection ends soon.
  void cancel() { context_.TryCancel(); }

  // Returns the scheduler's certificates, or an empty string. Call it after the first message has arrived.
  std::string server_chain() const { return proto_access::chain_of(context_.auth_context().get()); }

  const grpc::ClientContext& call() const { return context_; }

  // When the last message arrived.
  Clock::time_point heard() const { return Clock::time_point(Clock::duration(heard_.load(std::memory_order_relaxed))); }

  const std::shared_ptr<Poller>& poller() const { return poller_; }

 private:
  using Operation = OperationOf<Connection>;

  Connection(std::shared_ptr<grpc::Channel> channel, std::shared_ptr<Poller> poller, Owner& owner)
      : owner_(owner), poller_(std::move(poller)), stub_(std::move(channel)) {}

  void started(bool ok) {
    if (!ok) return close();
    stream_->Write(written_, greeting_.start());
  }

  // After a failure, the read fails too and ends the connection.
  void greeted(bool /*ok*/) {
    written_.Clear();
    read();
  }

  void read(bool /*ok*/ = true) { stream_->Read(&read_, reading_.start()); }

  void was_read(bool ok) {
    Poller::has_read(read_.Length());
    if (ok) heard_.store(Clock::now().time_since_epoch().count(), std::memory_order_relaxed);
    if (ok && !owner_.received(self_.lock(), read_)) {
      context_.TryCancel();
      ok = false;
    }
    read_.Clear();
    ok ? Poller::defer(next_read_) : close();
  }

  void was_written(bool ok) {
    written_.Clear();
    if (ok) owner_.written();
    one_is_done(ok);
  }

  // Nothing more can be read.
  void close() {
    {
      const detail::MutexLock lock(mutex_);
      closed_ = true;
    }
    stream_->Finish(&status_, finishing_.start());
  }

  void one_is_done(bool /*ok*/) {
    if (--open_ == 0) owner_.ended(grpc::Status(status_), is_own_answer(context_));  // the last use of `this`
  }

  Owner& owner_;
  const std::shared_ptr<Poller> poller_;
  grpc::GenericStub stub_;
  grpc::ClientContext context_;
  std::unique_ptr<grpc::GenericClientAsyncReaderWriter> stream_;
  Operation starting_{*this, &Connection::started};
  Operation greeting_{*this, &Connection::greeted};
  Operation reading_{*this, &Connection::was_read};
  Operation next_read_{*this, &Connection::read};
  Operation writing_{*this, &Connection::was_written};
  Operation leaving_{*this, &Connection::one_is_done};
  Operation finishing_{*this, &Connection::one_is_done};
  std::atomic<int> open_{1};  // writes, and the status from the start
  grpc::Status status_;
  grpc::ByteBuffer read_;     // of the pending read
  grpc::ByteBuffer written_;  // of the pending write
  std::weak_ptr<Connection> self_;
  std::atomic<Clock::rep> heard_{0};
  detail::Mutex mutex_;
  bool closed_ PENSTOCK_GUARDED_BY(mutex_) = false;  // start no more writes
};

}  // namespace penstock::proto_link
