// Limits the bytes that a session has in flight, so that urgent messages do not wait long on a slow link. A Transfer
// (transfer.hpp) asks it how much to send, and in pieces of which size. A *batch* is one message of the session, and a
// *piece* is the part of a batch that one packet carries.
//
// The buffers of gRPC, of the kernel and of proxies take many megabytes. On a slow link, a cancellation would wait
// behind them for minutes. So the sender keeps only so many bytes in flight that they queue for about a quarter of a
// second. It learns that from the one-way delay, because a round trip would also include the queue of the other
// direction.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace penstock::proto_link {

// The congestion window of one direction of a connection. Each measurement sets both sizes again, within fixed bounds.
// The class uses no I/O, clock or thread.
class SendWindow {
 public:
  using Duration = std::chrono::nanoseconds;

  // The number of bytes that may be unacknowledged.
  std::size_t bytes() const { return bytes_; }
  // The size of the largest piece. Pieces must arrive often, because a peer ends a connection on which nothing arrives.
  std::size_t piece() const { return piece_; }

  // A piece has arrived. `in_flight` bytes were unacknowledged when it had been sent. `one_way` is the difference
  // between the receiver's clock at its arrival and the sender's clock at its departure, so only its changes have a
  // meaning.
  void measured(std::size_t in_flight, Duration round_trip, Duration one_way) {
    // A delay that stays when next to nothing is in flight comes from other traffic or from another route.
    quickest_ = in_flight <= kLeastBytes ? one_way : std::min(quickest_, one_way);
    round_trip = std::max(round_trip, Duration{1});
    // The delay beyond the quickest one is time in queues. The wanted window is what the link carries, at the measured
    // rate, in a round trip whose queue is kWantedQueue. While the queue is short, the window at least doubles.
    const Duration queue = std::min(one_way - quickest_, round_trip);
    const double rate = static_cast<double>(in_flight) / Seconds(round_trip).count();
    double wanted = rate * Seconds(round_trip - queue + kWantedQueue).count();
    if (queue < kWantedQueue / 2) wanted = std::max(wanted, 2.0 * static_cast<double>(in_flight));
    wanted = std::min(wanted, kFastestGrowth * static_cast<double>(in_flight));
    // A sender that had little to send has learnt nothing about the limit.
    if (queue <= kWantedQueue) wanted = std::max(wanted, static_cast<double>(bytes_));
    bytes_ = within(wanted, kLeastBytes, kMostBytes);
    // A piece is what the link carries in kLongestPiece, but small enough that kPieces of them fit into the window.
    piece_ =
        within(rate * Seconds(kLongestPiece).count(), kLeastBytes / kPieces, std::min(bytes_ / kPieces, kLargestPiece));
  }

 private:
  using Seconds = std::chrono::duration<double>;

  // The time for which the bytes in flight should wait in the buffers of the link.
  static constexpr Duration kWantedQueue = std::chrono::milliseconds(250);
  static constexpr Duration kLongestPiece = std::chrono::milliseconds(500);  // the time that one piece may take
  // The smallest, the initial and the largest window, and then the size of the largest piece. On a fast link, a usual
  // batch of a little more than 4 MiB is one piece, because each further piece wakes the threads of both ends.
  static constexpr std::size_t kLeastBytes = std::size_t{4} << 10;
  static constexpr std::size_t kFirstBytes = std::size_t{16} << 10;
  static constexpr std::size_t kMostBytes = std::size_t{20} << 20;
  static constexpr std::size_t kLargestPiece = std::size_t{5} << 20;
  // The window holds at least kPieces pieces. It grows by at most the same factor, so that no piece is larger than an
  // amount that the link has already carried.
  static constexpr std::size_t kPieces = 4;
  static constexpr double kFastestGrowth = kPieces;

  static std::size_t within(double value, std::size_t least, std::size_t most) {
    return static_cast<std::size_t>(std::clamp(value, static_cast<double>(least), static_cast<double>(most)));
  }

  std::size_t bytes_ = kFirstBytes;
  std::size_t piece_ = kFirstBytes / kPieces;
  Duration quickest_ = Duration::max();  // the one-way delay without a queue
};

}  // namespace penstock::proto_link
