// Delivers each *batch* (one message of a client, a worker or the scheduler) exactly once and in order, even if
// connections break. Both ends of a session have a Transfer. It only keeps the accounts, and Packets (packets.hpp)
// turns its decisions into packets.
//
// Batches travel in pieces, and each packet acknowledges the position up to which its sender has received the other
// direction. A position counts the bytes of all batches so far, and one more for the end of each batch. A batch stays
// here until it is acknowledged. So after a reconnect, each direction continues with the first byte that has not
// arrived.
//
// For example, batches of 10 and 5 bytes end at the positions 11 and 17. If the other end has acknowledged 13 when the
// connection breaks, the next connection begins with the third byte of the second batch.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

#include "proto/link/send_window.hpp"

namespace penstock::proto_link {

// Describes the part of a batch that one packet has.
struct Piece {
  std::size_t bytes = 0;
  bool ends_batch = false;
  // A *probe* is a piece that measures the link for the SendWindow. The receiver answers it at once, and says when it
  // has arrived. It has nothing to do with the probes of a graph.
  bool is_probe = false;
};

// Tells the other end how much has arrived. Each packet has one.
struct Acknowledgement {
  std::uint64_t received = 0;                // the position up to which everything has arrived
  std::chrono::nanoseconds probe_arrived{};  // on the receiver's clock; 0: no probe has arrived since the last packet
};

// One end of the transfer. The acknowledged position is never beyond the sent one, and a SendWindow limits their
// distance. The class uses no I/O, clock or thread, and is not thread-safe.
template <class Batch>
class Transfer {
 public:
  using TimePoint = std::chrono::steady_clock::time_point;

  // The piece to send next. Its bytes begin at `offset` in `batch`.
  struct Departure {
    Piece piece;
    const Batch* batch;  // valid until the next acknowledgement
    std::size_t offset;
  };

  // ---- sending

  void add(Batch batch, std::size_t bytes) {
    batches_.push_back({std::move(batch), end_, end_ + bytes + 1});
    end_ = batches_.back().end;
  }

  std::uint64_t sent() const { return sent_; }
  // Returns whether a packet that has left at this position may still wait behind large pieces.
  // That is so while a probe has no answer, and the other end has acknowledged nothing beyond the position.
  bool is_queued(std::uint64_t position) const { return !probes_.empty() && acknowledged_ <= position; }
  bool has_unsent() const { return sent_ < end_; }
  // Returns whether anything is left to send after the next packet, so that a further batch would have to wait.
  bool is_congested() const { return has_unsent() && (is_window_full() || end_ - sent_ > window_.piece() + 1); }

  // Returns nothing if all has been sent, or if the window is full.
  std::optional<Departure> next_piece(TimePoint now) {
    if (!has_unsent() || is_window_full()) return std::nullopt;
    // Find the batch that has the next unsent byte. Its last position stands for its end, and is no byte.
    const Stored& stored = *std::ranges::upper_bound(batches_, sent_, {}, &Stored::end);
    const std::size_t offset = sent_ - stored.begin;
    const std::size_t left = stored.end - 1 - sent_;
    Piece piece{std::min(left, window_.piece()), left <= window_.piece()};
    sent_ += length_of(piece);
    // The acknowledgements of small batches can wait for a packet that travels anyway.
    const std::uint64_t known = probes_.empty() ? acknowledged_ : probes_.back().end;
    // So a piece is a probe only if its batch has several pieces, or if more than a piece has left since `known`, the
    // last position that was acknowledged or probed.
    piece.is_probe = offset > 0 || !piece.ends_batch || sent_ - known > window_.piece() + 1;
    if (piece.is_probe) probes_.push_back({sent_, sent_ - acknowledged_, now});
    return Departure{piece, &stored.batch, offset};
  }

  // Takes an acknowledgement, and frees the batches that have arrived. Returns false if the other end claims a position
  // that it cannot have.
  [[nodiscard]] bool take(const Acknowledgement& acknowledgement, TimePoint now) {
    if (acknowledgement.received < acknowledged_ || acknowledgement.received > sent_) return false;
    acknowledged_ = acknowledgement.received;
    while (!batches_.empty() && batches_.front().end <= acknowledged_) batches_.pop_front();
    // Drop the probes that have arrived. The reported time belongs to the last of them, so that one updates the window.
    std::optional<Probe> last;
    for (; !probes_.empty() && probes_.front().end <= acknowledged_; probes_.pop_front()) last = probes_.front();
    if (last && acknowledgement.probe_arrived.count() > 0)
      window_.measured(last->in_flight, now - last->sent,
                       acknowledgement.probe_arrived - last->sent.time_since_epoch());
    return true;
  }

  // A new connection begins, and the other end has received everything before this position. Returns false as take()
  // does.
  [[nodiscard]] bool resume(std::uint64_t received) {
    if (!take({received}, {})) return false;
    sent_ = acknowledged_;
    probes_.clear();
    window_ = {};  // the old one may have been too large for what the link has become
    return true;
  }

  // ---- receiving

  void arrived(const Piece& piece, TimePoint now) {
    answer_.received += length_of(piece);
    if (piece.is_probe) answer_.probe_arrived = now.time_since_epoch();
  }

  std::uint64_t received() const { return answer_.received; }
  // Returns whether a packet is due, even if it has no piece.
  bool owes_answer() const { return answer_.probe_arrived.count() != 0; }
  // Returns the acknowledgement for a packet. Call it for each packet that leaves.
  Acknowledgement acknowledge() { return {answer_.received, std::exchange(answer_.probe_arrived, {})}; }

 private:
  // A batch that is not acknowledged yet, with the positions of its beginning and its end.
  struct Stored {
    Batch batch;
    std::uint64_t begin;
    std::uint64_t end;
  };
  // The position after a probe, the unacknowledged bytes including it, and the time at which it left.
  struct Probe {
    std::uint64_t end;
    std::size_t in_flight;
    TimePoint sent;
  };

  static std::uint64_t length_of(const Piece& piece) { return piece.bytes + (piece.ends_batch ? 1 : 0); }
  bool is_window_full() const { return sent_ - acknowledged_ >= window_.bytes(); }

  std::deque<Stored> batches_;
  std::uint64_t acknowledged_ = 0;
  std::uint64_t sent_ = 0;
  std::uint64_t end_ = 0;     // the position after the last batch that was added
  std::deque<Probe> probes_;  // the probes that have no answer yet
  SendWindow window_;
  Acknowledgement answer_;  // the acknowledgement for the next packet
};

}  // namespace penstock::proto_link
