// One connection of a client or a worker to the scheduler, from its first message to its end. Up and Down are the
// messages of the two directions.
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
#include "proto/frame.hpp"
#include "proto/link/callback_thread.hpp"
#include "proto/link/poller.hpp"
#include "proto/link/renewal.hpp"

namespace penstock::proto_link {

template <class Up, class Down>
class Connection final {
 public:
  using Clock = std::chrono::steady_clock;

  // Called on the threads of the poller, without a lock.
  class Owner {
   public:
    virtual ~Owner() = default;
    // The scheduler has answered the first message. The owner can send now.
    virtual void up(const std::shared_ptr<Connection>& connection, const v1::Welcome& welcome) = 0;
    virtual void received(proto_frame::Frame<Down>& frame) = 0;  // after up(), one call at a time
    virtual void written() = 0;                          // the message was sent; the owner can send the next one
    virtual void ended(const grpc::Status& status) = 0;  // no other call follows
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

  // Sends the first message. `session_key` may be empty: see renewal.hpp.
  void start(const char* method, const proto_access::Credentials& credentials, proto_frame::Frame<Up>& hello,
             const std::string& session_key = "") {
    heard_ = Clock::now().time_since_epoch().count();
    credentials.show(context_);
    if (!session_key.empty()) context_.AddMetadata(kSessionKey, session_key);
    written_ = proto_frame::encode(hello);
    stream_ = stub_.PrepareCall(&context_, method, poller_->queue());
    stream_->StartCall(starting_.start());
  }

  // Sends the message and clears it. Wait for written() before the next call. Sends nothing if the connection has ended.
  void send(proto_frame::Frame<Up>& frame) {
    if (renewed_.load(std::memory_order_relaxed) != 0) frame.batch.set_certificate_expires(renewed_.exchange(0));
    written_ = proto_frame::encode(frame);
    frame.clear();  // inputs are not kept until the next message
    const detail::MutexLock lock(mutex_);
    if (closed_) return;
    ++open_;
    stream_->Write(written_, writing_.start());
  }
  // No more messages will be sent. The scheduler then closes the connection. Like send(), it must wait for written().
  void finish() {
    const detail::MutexLock lock(mutex_);
    if (closed_) return;
    ++open_;
    stream_->WritesDone(leaving_.start());
  }
  // The next message tells the scheduler of a renewed certificate.
  void note_renewal(proto_access::WallTime expires) { renewed_ = expires.time_since_epoch().count(); }
  // The connection ends soon.
  void cancel() { context_.TryCancel(); }

  // Returns the scheduler's certificates, or an empty string. Call it after up().
  std::string server_chain() const { return proto_access::chain_of(context_.auth_context().get()); }

  // When the last message arrived.
  Clock::time_point heard() const { return Clock::time_point(Clock::duration(heard_.load(std::memory_order_relaxed))); }

  Poller& poller() const { return *poller_; }

  // For the owner, which has one outgoing message at a time.
  proto_frame::Frame<Up> outgoing;

 private:
  using Operation = OperationOf<Connection>;

  Connection(std::shared_ptr<grpc::Channel> channel, std::shared_ptr<Poller> poller, Owner& owner)
      : owner_(owner), poller_(std::move(poller)), stub_(std::move(channel)) {}

  void started(bool ok) {
    if (!ok) return close();
    ++open_;
    stream_->Write(written_, greeting_.start());
    read();
  }

  void read(bool /*ok*/ = true) { stream_->Read(&read_, reading_.start()); }

  void was_read(bool ok) {
    Poller::has_read(read_.Length());
    if (ok && !proto_frame::decode(read_, inbox_)) {
      context_.TryCancel();
      ok = false;
    }
    read_.Clear();
    if (!ok) return close();
    heard_.store(Clock::now().time_since_epoch().count(), std::memory_order_relaxed);
    if (is_up_) {
      owner_.received(inbox_);
      Poller::defer(next_read_);
    } else if (!inbox_.batch.has_welcome()) {
      read();
    } else if (open_conditions_.fetch_sub(1) == 1) {
      begin();
    }
  }

  void greeted(bool ok) {
    written_.Clear();
    if (open_conditions_.fetch_sub(1) == 1) begin();  // after a failure, too: its read fails and ends the connection
    one_is_done(ok);
  }

  void was_written(bool ok) {
    written_.Clear();
    if (ok) owner_.written();
    one_is_done(ok);
  }

  // The first message is written, and the welcome has arrived.
  void begin() {
    is_up_ = true;
    owner_.up(self_.lock(), inbox_.batch.welcome());
    owner_.received(inbox_);
    read();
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
    if (--open_ == 0) owner_.ended(grpc::Status(status_));  // the last use of `this`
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
  proto_frame::Frame<Down> inbox_;
  std::weak_ptr<Connection> self_;
  std::atomic<Clock::rep> heard_{0};
  std::atomic<std::int64_t> renewed_{0};
  std::atomic<int> open_conditions_{2};
  bool is_up_ = false;  // for the reading thread
  detail::Mutex mutex_;
  bool closed_ PENSTOCK_GUARDED_BY(mutex_) = false;  // start no more writes
};

}  // namespace penstock::proto_link
