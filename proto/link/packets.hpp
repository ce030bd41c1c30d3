// A session between the scheduler and a client or a worker should survive a broken connection without losing or
// repeating a message. So both ends send their messages in *packets*, which also acknowledge what has arrived: see
// Packet in cluster.proto. This file makes and reads them, for session.hpp and scheduler/peer.hpp.
//
// A *batch* is one message of a client, a worker or the scheduler. It travels in *pieces*, at most one in each packet,
// so that a new connection can continue in its middle. The bytes of batches are never copied.
#pragma once

#include <grpcpp/support/byte_buffer.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "proto/frame.hpp"
#include "proto/link/transfer.hpp"

namespace penstock::proto_link {

// The contents of a packet that has arrived.
struct Arrival {
  std::optional<proto_frame::Slices> batch;  // set if the packet completes a batch
  std::vector<std::uint64_t> cancels;        // the tasks whose cancellation has overtaken its batch
  bool has_piece = false;
  bool is_last_connection = false;  // the other end will not resume the session
};

// One end of a session. It turns outgoing batches into packets, and incoming packets into batches. Its Transfer decides
// which piece leaves next. The class is not thread-safe.
class Packets {
 public:
  void add(proto_frame::Slices batch);
  bool has_unsent() const { return transfer_.has_unsent(); }
  // Call it when a batch that is added now or later cancels this task. If that batch has to wait behind others, an
  // earlier packet also carries the cancellation, so that it arrives sooner.
  void hurry_cancel(std::uint64_t task);
  // The next call of next() returns a packet, even if there is nothing to say.
  void beat() { is_due_ = true; }
  // All further packets say that this end will not resume the session.
  void note_last_connection() { is_due_ = is_last_connection_ = true; }

  // Makes the next packet. Returns false if none is due.
  bool next(grpc::ByteBuffer& packet);
  // Returns nothing if the bytes are no packet, or do not fit the session.
  std::optional<Arrival> take(const grpc::ByteBuffer& packet);

  // These functions forward to Transfer, which explains them.
  std::uint64_t sent() const { return transfer_.sent(); }
  bool is_queued(std::uint64_t position) const { return transfer_.is_queued(position); }
  std::uint64_t received() const { return transfer_.received(); }
  [[nodiscard]] bool resume(std::uint64_t received);

 private:
  Transfer<proto_frame::Slices> transfer_;
  std::deque<std::uint64_t> cancels_;  // some may have arrived in their batches long ago, which does no harm
  proto_frame::Slices incomplete_;     // the pieces of the batch that is arriving
  std::size_t incomplete_bytes_ = 0;
  bool is_due_ = false;
  bool is_last_connection_ = false;
};

}  // namespace penstock::proto_link
