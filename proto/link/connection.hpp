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
#include "proto/frame.hpp"
#include "proto/link/callback_thread.hpp"
#include "proto/link/token.hpp"

namespace penstock::proto_link {

template <class Up, class Down>
class Connection final : public grpc::ClientBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer> {
 public:
  using Clock = std::chrono::steady_clock;

  // Called on gRPC's threads, without a lock.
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
  static std::shared_ptr<Connection> create(std::shared_ptr<grpc::Channel> channel, Owner& owner) {
    std::shared_ptr<Connection> connection(new Connection(std::move(channel), owner),
                                           [](Connection* last) { CallbackThread::dispose(last); });
    connection->self_ = connection;
    return connection;
  }

  // Sends the first message.
  void start(const char* method, const std::string& token, proto_frame::Frame<Up>& hello) {
    heard_ = Clock::now().time_since_epoch().count();
    proto_token::show(context_, token);
    written_ = proto_frame::encode(hello);
    stub_.PrepareBidiStreamingCall(&context_, method, {}, this);
    AddHold();  // writes start outside of gRPC's callbacks, too
    StartWrite(&written_);
    StartRead(&read_);
    StartCall();
  }

  // Sends the message and clears it. Wait for written() before the next call. Sends nothing if the connection has ended.
  void send(proto_frame::Frame<Up>& frame) {
    written_ = proto_frame::encode(frame);
    frame.clear();  // inputs are not kept until the next message
    is_past_hello_.store(true, std::memory_order_release);
    const detail::MutexLock lock(mutex_);  // keeps the hold until the write has started
    if (!closed_) StartWrite(&written_);
  }
  // No more messages will be sent. The scheduler then closes the connection.
  void finish() {
    const detail::MutexLock lock(mutex_);
    if (!closed_) StartWritesDone();
  }
  // The connection ends soon.
  void cancel() { context_.TryCancel(); }

  // When the last message arrived.
  Clock::time_point heard() const { return Clock::time_point(Clock::duration(heard_.load(std::memory_order_relaxed))); }

  // For the owner, which has one outgoing message at a time.
  proto_frame::Frame<Up> outgoing;

 private:
  Connection(std::shared_ptr<grpc::Channel> channel, Owner& owner) : owner_(owner), stub_(std::move(channel)) {}

  void OnReadDone(bool ok) override {
    const CallbackThread scope;
    if (ok && !proto_frame::decode(read_, inbox_)) {
      context_.TryCancel();
      ok = false;
    }
    read_.Clear();
    if (!ok) {
      {
        const detail::MutexLock lock(mutex_);
        closed_ = true;
      }
      RemoveHold();
      return;
    }
    heard_.store(Clock::now().time_since_epoch().count(), std::memory_order_relaxed);
    if (is_up_) {
      owner_.received(inbox_);
      StartRead(&read_);
    } else if (!inbox_.batch.has_welcome()) {
      StartRead(&read_);
    } else if (open_conditions_.fetch_sub(1) == 1) {
      begin();
    }
  }

  void OnWriteDone(bool ok) override {
    const CallbackThread scope;
    const bool is_hello = !is_past_hello_.load(std::memory_order_acquire);
    written_.Clear();
    if (is_hello) {
      if (open_conditions_.fetch_sub(1) == 1) begin();  // after a failure, too: its read fails and ends the connection
    } else if (ok) {
      owner_.written();
    }
  }

  // The first message is written, and the welcome has arrived.
  void begin() {
    is_up_ = true;
    owner_.up(self_.lock(), inbox_.batch.welcome());
    owner_.received(inbox_);
    StartRead(&read_);
  }

  void OnDone(const grpc::Status& status) override {
    const CallbackThread scope;
    owner_.ended(status);  // the last use of `this`
  }

  Owner& owner_;
  grpc::GenericStub stub_;
  grpc::ClientContext context_;
  grpc::ByteBuffer read_;     // of the pending read
  grpc::ByteBuffer written_;  // of the pending write
  proto_frame::Frame<Down> inbox_;
  std::weak_ptr<Connection> self_;
  std::atomic<Clock::rep> heard_{0};
  std::atomic<int> open_conditions_{2};
  bool is_up_ = false;  // for the reading thread
  // Atomic, because it also orders send() before OnWriteDone(). gRPC does that too, but ThreadSanitizer cannot see it.
  std::atomic<bool> is_past_hello_{false};
  detail::Mutex mutex_;
  bool closed_ PENSTOCK_GUARDED_BY(mutex_) = false;  // start no more writes
};

}  // namespace penstock::proto_link
