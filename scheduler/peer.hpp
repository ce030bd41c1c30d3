// One connection of a client or worker. Reads batches and passes them to the driver. Writes one batch at a time, and
// collects what is added in the meantime into the next one. Closes the connection if the peer sends anything else.
#pragma once

#include <grpcpp/grpcpp.h>

#include <deque>
#include <memory>
#include <string>
#include <utility>

#include "penstock/detail/mutex.hpp"
#include "proto/frame.hpp"
#include "proto/limits.hpp"
#include "proto/link/server_call.hpp"
#include "proto/peer_clock.hpp"

namespace penstock::scheduler {

// In and Out are the batch messages of the two directions. The Handler has these functions:
//
//   void received(Peer&, Frame<In>&&);  // on a thread of the poller, one call at a time
//   void unreadable(id, holder);        // the peer sent something else, and the connection is closed
//   void stopped_reading(id, bytes);    // too many bytes waited for the peer, and the connection is closed
//   void may_have_caught_up(Peer&);     // after falls_behind(); the handler should call catches_up()
//   std::size_t max_waiting_bytes() const;
//   void gone(Peer&);                   // the last call; the peer may be destroyed right after it
//
// Thread-safe: append(), flush() and close() do nothing after the connection has ended. flush() and close() may call
// the handler, so the caller must not hold a lock that the handler takes.
template <class In, class Out, class Handler>
class Peer final : public proto_service::Call, public std::enable_shared_from_this<Peer<In, Out, Handler>> {
 public:
  // The peer exists until gRPC has finished with it and nothing else refers to it.
  static void start(Handler& handler, proto_service::AcceptedPtr call) {
    auto peer = std::make_shared<Peer>(handler, std::move(call));
    peer->self_ = peer;
    peer->read(peer->read_);
  }

  Peer(Handler& handler, proto_service::AcceptedPtr call) : Call(std::move(call)), handler_(handler) {}

  // Calls build(frame) on the next outgoing batch. flush() sends it.
  template <class Build>
  void append(std::size_t bytes, Build build) {
    const detail::MutexLock lock(mutex_);
    if (closed_) return;
    if (batches_.empty() || batches_.back().bytes + bytes > proto_limits::kBatchBytes) begin_batch();
    batches_.back().bytes += bytes;
    bytes_ += bytes;
    build(batches_.back().frame);
  }

  void flush() {
    if (const std::size_t waiting = too_much(); waiting != 0) {
      close({grpc::StatusCode::RESOURCE_EXHAUSTED,
             "this peer stopped reading, and too many bytes wait to be sent to it"});
      handler_.stopped_reading(id, waiting);
      return;
    }
    if (!take_next_batch()) return;
    if constexpr (std::is_same_v<Out, v1::WorkerInbox>) {
      out_.frame.batch.set_clock_ns(proto_clock::number_of(std::chrono::steady_clock::now()));
    }
    written_ = proto_frame::encode(out_.frame);
    write(written_);
  }

  // These return true once, when so many bytes wait that no further ones should be made, and when that is over.
  bool falls_behind() {
    const detail::MutexLock lock(mutex_);
    return bytes_ > kLargeBacklog && !std::exchange(is_behind_, true);
  }
  bool catches_up() {
    const detail::MutexLock lock(mutex_);
    return bytes_ <= kLargeBacklog && std::exchange(is_behind_, false);
  }

  // Sends an empty batch, unless a batch is being sent.
  void heartbeat() {
    {
      const detail::MutexLock lock(mutex_);
      if (closed_ || writing_) return;
      if (batches_.empty()) begin_batch();
    }
    flush();
  }

  // Closes the connection and discards what has not been sent.
  void close(grpc::Status status) {
    bool finish_later = false;
    {
      const detail::MutexLock lock(mutex_);
      if (closed_) return;
      closed_ = true;
      batches_.clear();
      bytes_ = 0;
      finish_later = writing_;
      if (finish_later) status_ = status;
    }
    if (finish_later) {
      cancel();  // otherwise the write might never end
    } else {
      finish(std::move(status));
    }
  }

  std::uint64_t id = 0;  // assigned by the driver after the hello; 0 before
  std::string name;      // from the hello
  bool can_profile = false;

 private:
  static constexpr std::size_t kLargeBacklog = std::size_t{32} << 20;

  struct Batch {
    proto_frame::Frame<Out> frame;
    std::size_t bytes = 0;
  };

  void on_read(bool ok) override {
    if (!ok) {
      close(grpc::Status::OK);
      return;
    }
    const bool readable = proto_frame::decode(read_, in_);
    read_.Clear();
    if (!readable) {
      close({grpc::StatusCode::INVALID_ARGUMENT, "these bytes are not a message of Penstock's protocol"});
      handler_.unreadable(id, holder());
      return;
    }
    if (const std::int64_t end = in_.batch.certificate_expires(); end > 0) {
      note_renewal(proto_access::WallTime(std::chrono::seconds(end)));
    }
    handler_.received(*this, std::move(in_));
    read_soon(read_);
  }

  void on_written(bool ok) override {
    bool is_closed = false;
    bool is_behind = false;
    {
      const detail::MutexLock lock(mutex_);
      writing_ = false;
      is_closed = closed_;
      is_behind = is_behind_;
    }
    if (is_closed) {
      finish(std::move(status_));
    } else if (ok) {
      flush();
      if constexpr (std::is_same_v<Out, v1::ClientInbox>) {
        if (is_behind) handler_.may_have_caught_up(*this);
      }
    }
  }

  void on_done() override {
    handler_.gone(*this);
    self_.reset();
  }

  // Reuses the memory of an earlier batch.
  void begin_batch() PENSTOCK_REQUIRES(mutex_) {
    batches_.emplace_back();
    std::swap(batches_.back(), spare_);
  }

  // Returns how many bytes wait to be sent if there are too many, else 0.
  std::size_t too_much() {
    const detail::MutexLock lock(mutex_);
    return bytes_ > handler_.max_waiting_bytes() ? bytes_ : 0;
  }

  bool take_next_batch() {
    const detail::MutexLock lock(mutex_);
    if (writing_ || closed_ || batches_.empty()) return false;
    out_.frame.clear();  // it has been sent
    out_.bytes = 0;
    std::swap(out_, spare_);
    std::swap(out_, batches_.front());
    batches_.pop_front();
    bytes_ -= out_.bytes;
    writing_ = true;
    return true;
  }

  Handler& handler_;
  grpc::ByteBuffer read_;  // used by the pending read
  proto_frame::Frame<In> in_;
  detail::Mutex mutex_;
  std::deque<Batch> batches_ PENSTOCK_GUARDED_BY(mutex_);
  std::size_t bytes_ PENSTOCK_GUARDED_BY(mutex_) = 0;  // in batches_
  Batch out_;                                          // used by the pending write
  grpc::ByteBuffer written_;
  Batch spare_ PENSTOCK_GUARDED_BY(mutex_);  // empty, with the memory of an earlier batch
  bool writing_ PENSTOCK_GUARDED_BY(mutex_) = false;
  bool is_behind_ PENSTOCK_GUARDED_BY(mutex_) = false;
  bool closed_ PENSTOCK_GUARDED_BY(mutex_) = false;
  grpc::Status status_;  // sent after the pending write
  std::shared_ptr<Peer> self_;
};

}  // namespace penstock::scheduler
