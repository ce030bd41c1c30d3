// Cuts the messages of a session into packets with acknowledgements, and joins the packets that arrive. So a session
// can continue on a new connection without losing or repeating a message.
#include "proto/link/packets.hpp"

#include <algorithm>
#include <utility>

#include "proto/limits.hpp"

namespace penstock::proto_link {
namespace {

// At most so many cancellations wait to overtake their batches. Dropping one is safe, because its batch has it too.
constexpr std::size_t kMostHurriedCancels = 1024;
// One packet carries at most so many of them.
constexpr int kCancelsPerPacket = 128;

// Keeps sums of times from a peer far from an overflow.
constexpr std::uint64_t kLatestArrival = std::uint64_t{1} << 61U;

}  // namespace

void Packets::add(proto_frame::Slices batch) {
  std::size_t bytes = 0;
  for (const grpc::Slice& slice : batch) bytes += slice.size();
  transfer_.add(std::move(batch), bytes);
}

void Packets::hurry_cancel(std::uint64_t task) {
  if (cancels_.size() == kMostHurriedCancels) cancels_.pop_front();
  cancels_.push_back(task);
}

bool Packets::next(grpc::ByteBuffer& packet) {
  v1::Packet head;
  // Cancellations travel in the head only while the connection is congested, because otherwise their batches are as
  // quick.
  for (; !cancels_.empty() && head.cancels_size() < kCancelsPerPacket && transfer_.is_congested(); cancels_.pop_front())
    head.add_cancels(cancels_.front());
  const auto departure = transfer_.next_piece(std::chrono::steady_clock::now());
  // A packet is due if one was requested, or if there is a piece, a cancellation or an acknowledgement to send.
  if (!std::exchange(is_due_, false) && !departure && head.cancels().empty() && !transfer_.owes_answer()) return false;
  const Acknowledgement acknowledgement = transfer_.acknowledge();
  head.set_received(acknowledgement.received);
  // A *probe* is a piece whose time of arrival the other end reports, so that its sender can measure the connection.
  head.set_probe_arrived_ns(static_cast<std::uint64_t>(acknowledgement.probe_arrived.count()));
  head.set_is_last_connection(is_last_connection_);
  proto_frame::FrameWriter writer;
  if (departure) {
    head.set_ends_batch(departure->piece.ends_batch);
    head.set_is_probe(departure->piece.is_probe);
  }
  writer.add_message(head);
  if (departure)
    writer.add_bytes(v1::Packet::kPieceFieldNumber, *departure->batch, departure->offset, departure->piece.bytes);
  packet = proto_frame::buffer_of(writer.finish());
  return true;
}

std::optional<Arrival> Packets::take(const grpc::ByteBuffer& packet) {
  // Take the piece without copying it. Protobuf parses only the other fields, the head.
  proto_frame::FrameReader reader(proto_frame::slices_of(packet));
  std::size_t bytes = 0;
  while (!reader.done()) {
    bool is_piece = false;
    if (!reader.next(v1::Packet::kPieceFieldNumber, is_piece)) return std::nullopt;
    if (is_piece) bytes += reader.read_bytes(incomplete_);
  }
  incomplete_bytes_ += bytes;
  v1::Packet head;
  if (incomplete_bytes_ > proto_limits::kMaxMessageBytes || !head.ParseFromString(reader.rest())) return std::nullopt;
  const auto now = std::chrono::steady_clock::now();
  const std::chrono::nanoseconds probe_arrived(std::min(head.probe_arrived_ns(), kLatestArrival));
  // The acknowledgement is about the bytes that this end has sent, and arrived() notes those that it has received.
  if (!transfer_.take({head.received(), probe_arrived}, now)) return std::nullopt;
  transfer_.arrived({bytes, head.ends_batch(), head.is_probe()}, now);
  Arrival arrival{{}, {head.cancels().begin(), head.cancels().end()}, bytes > 0, head.is_last_connection()};
  if (head.ends_batch()) {
    arrival.batch = std::exchange(incomplete_, {});
    incomplete_bytes_ = 0;
  }
  return arrival;
}

bool Packets::resume(std::uint64_t received) {
  is_due_ = true;
  return transfer_.resume(received);
}

}  // namespace penstock::proto_link
