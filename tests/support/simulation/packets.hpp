// The messages on a simulated connection, and one end of a resumable session. It runs the real Transfer. A batch has only a
// made-up size, and travels in the packet of its last piece.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "proto/link/transfer.hpp"
#include "tests/support/simulation/environment.hpp"

namespace penstock::simulation {

template <class Batch>
struct Packet {
  std::optional<Batch> batch = {};
  proto_link::Piece piece = {};
  proto_link::Acknowledgement acknowledgement = {};
  std::vector<std::uint64_t> cancels = {};
  bool is_last_connection = false;
  // These are only in the first message of each direction.
  bool is_resumable = false;
  std::uint64_t session = 0;  // 0: a new one
  std::uint64_t attempt = 0;
};

template <class Batch>
class SessionEnd {
 public:
  void add(Batch batch, Environment& environment) { transfer_.add(std::move(batch), environment.batch_bytes()); }
  bool has_unsent() const { return transfer_.has_unsent(); }
  void hurry_cancel(std::uint64_t task) { cancels_.push_back(task); }
  void beat() { is_due_ = true; }

  std::optional<Packet<Batch>> next(TimePoint now) {
    Packet<Batch> packet;
    if (transfer_.is_congested()) packet.cancels = std::exchange(cancels_, {});
    const auto departure = transfer_.next_piece(now);
    if (!std::exchange(is_due_, false) && !departure && packet.cancels.empty() && !transfer_.owes_answer())
      return std::nullopt;
    packet.acknowledgement = transfer_.acknowledge();
    if (departure) packet.piece = departure->piece;
    if (packet.piece.ends_batch) packet.batch = *departure->batch;
    return packet;
  }

  template <class Other>
  void take(const Packet<Other>& packet, TimePoint now, Environment& environment) {
    if (!transfer_.take(packet.acknowledgement, now))
      environment.report.fail("a packet acknowledges bytes that were not sent");
    transfer_.arrived(packet.piece, now);
    environment.interventions.hurried_cancels += packet.cancels.size();
  }

  std::uint64_t received() const { return transfer_.received(); }
  void resume(std::uint64_t received, Environment& environment) {
    if (!transfer_.resume(received)) environment.report.fail("a session resumes at a wrong position");
    is_due_ = true;
  }

 private:
  proto_link::Transfer<Batch> transfer_;
  std::vector<std::uint64_t> cancels_;
  bool is_due_ = false;
};

}  // namespace penstock::simulation
