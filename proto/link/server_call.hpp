// Provides the base classes for the calls that Penstock's gRPC servers handle. They keep a call alive until gRPC has
// completed all of its asynchronous operations.
//
// GuardedServer accepts a call, checks the caller's certificate, and passes the call on as an Accepted. The handler of
// the method then makes a class that derives from Call, which reads and writes messages as bytes, or from RequestCall,
// which parses one request.
#pragma once

#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/impl/codegen/proto_utils.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <utility>

#include "proto/access/holder.hpp"
#include "proto/link/poller.hpp"

namespace penstock::proto_service {

// A call that has arrived. Nothing has been read yet.
struct Accepted {
  using Clock = std::chrono::steady_clock;
  static constexpr Clock::time_point kNever = Clock::time_point::max();

  // Its deleter lowers the server's count of calls. A server that stops waits until that count is 0.
  std::shared_ptr<void> counted;
  grpc::GenericServerContext context;
  grpc::GenericServerAsyncReaderWriter stream{&context};
  proto_access::Holder holder;  // the owner of the caller's certificate when the call began
  // When the newest certificate that the peer has expires, according to the peer. It is only used for warnings.
  std::atomic<proto_access::WallTime> expires{};
  std::atomic<bool> is_distrusted{false};  // cancelled, because its certificate is no longer valid
  // The server cancels a call whose peer takes too long to send its first message, or to read an answer. The next two
  // members say since when it has waited. A session has heartbeats instead, after its first message.
  std::atomic<Clock::time_point> silent_since{Clock::now()};  // kNever after the first message
  std::atomic<Clock::time_point> unread_since{kNever};        // set while a part of an answer waits for the peer
  // Its deleter removes the call from the server's list. It is the last member, so that this happens first.
  std::shared_ptr<void> listed;
};
using AcceptedPtr = std::unique_ptr<Accepted>;

// The base of all calls that a server handles. By default, a call deletes itself when it is finished and no operation
// is pending. There may be one read and one write at a time. Every call must be finished once, and not during a write.
// The virtual functions are called on the threads of the server's Poller.
class Call {
 public:
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;
  virtual ~Call() = default;

  const proto_access::Holder& holder() const { return accepted_->holder; }
  bool is_distrusted() const { return accepted_->is_distrusted; }
  // Notes that the peer has a new certificate, which expires at this time.
  void note_renewal(proto_access::WallTime expires) { accepted_->expires = expires; }

 protected:
  explicit Call(AcceptedPtr accepted) : accepted_(std::move(accepted)) {}

  void read(grpc::ByteBuffer& to) {
    ++open_;
    next_ = &to;
    read_next(true);
  }
  // Reads like read(), but only when the poller has handled what is more urgent. Call it only in on_read().
  void read_soon(grpc::ByteBuffer& to) {
    ++open_;
    next_ = &to;
    proto_link::Poller::defer(next_read_);
  }
  void write(const grpc::ByteBuffer& message) {
    ++open_;
    accepted_->stream.Write(message, writing_.start());
  }
  // Writes like write(), but the server cancels the call unless the peer reads the message in time.
  void write_part(const grpc::ByteBuffer& message) {
    accepted_->unread_since = Accepted::Clock::now();
    write(message);
  }
  void finish(const grpc::Status& status) { accepted_->stream.Finish(status, finishing_.start()); }
  // Writes a last message, and ends the call with the status OK.
  void finish_with(const grpc::ByteBuffer& last) {
    accepted_->unread_since = Accepted::Clock::now();
    accepted_->stream.WriteAndFinish(last, {}, grpc::Status::OK, finishing_.start());
  }
  // Makes the pending read and write fail.
  void cancel() { accepted_->context.TryCancel(); }

  // These report the end of a read or a write. `ok` is false if it has failed, or if the peer sends nothing more.
  virtual void on_read(bool /*ok*/) {}
  virtual void on_written(bool /*ok*/) {}
  // Is called last, after finish() and all operations are done.
  virtual void on_done() { delete this; }

 private:
  using Operation = proto_link::OperationOf<Call>;

  void read_next(bool /*ok*/) { accepted_->stream.Read(next_, reading_.start()); }
  void was_read(bool ok) {
    // The poller uses the size to decide whether to spin for the next message or to sleep.
    proto_link::Poller::has_read(next_->Length());
    accepted_->silent_since.store(Accepted::kNever, std::memory_order_relaxed);
    on_read(ok);
    one_is_done(ok);
  }
  void was_written(bool ok) {
    on_written(ok);
    one_is_done(ok);
  }
  void one_is_done(bool /*ok*/) {
    if (--open_ == 0) on_done();
  }

  const AcceptedPtr accepted_;
  std::atomic<int> open_{1};  // the pending operations; finish() counts from the start
  // Each Operation is a tag for gRPC's queue. The poller calls its member function when the operation completes.
  // `next_read_` is the one that read_soon() defers, and `next_` is the buffer that the next read fills.
  Operation reading_{*this, &Call::was_read};
  Operation next_read_{*this, &Call::read_next};
  grpc::ByteBuffer* next_ = nullptr;
  Operation writing_{*this, &Call::was_written};
  Operation finishing_{*this, &Call::one_is_done};
};

// A call with one request, which is read first. It deletes itself.
template <class Request>
class RequestCall : public Call {
 public:
  void start() { read(read_); }

 protected:
  using Call::Call;

  // Handles the request. It must end the call with answer() or finish(), and can write messages before finish().
  virtual void requested(Request&& request) = 0;

  template <class Response>
  void answer(const Response& response) {
    bool owned = false;
    const grpc::Status status = grpc::SerializationTraits<Response>::Serialize(response, &written_, &owned);
    if (status.ok()) {
      finish_with(written_);
    } else {
      finish(status);
    }
  }

 private:
  void on_read(bool ok) final {
    Request request;
    if (!ok) return finish({grpc::StatusCode::CANCELLED, "the request did not arrive"});
    if (!grpc::SerializationTraits<Request>::Deserialize(&read_, &request).ok()) {
      return finish({grpc::StatusCode::INVALID_ARGUMENT, "the request is not a message of Penstock's protocol"});
    }
    requested(std::move(request));
  }

  grpc::ByteBuffer read_;
  grpc::ByteBuffer written_;
};

}  // namespace penstock::proto_service
