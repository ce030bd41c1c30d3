// Two ends of a session on a link in virtual time, and their packets as bytes.
#include "proto/link/transfer.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <deque>
#include <string>
#include <vector>

#include "proto/link/packets.hpp"

namespace penstock::proto_link {
namespace {

using namespace std::chrono_literals;
using Seconds = std::chrono::duration<double>;

// The buffers of the link take any number of bytes.
class TransferOnALink : public testing::Test {
 protected:
  using Time = std::chrono::steady_clock::time_point;

  struct Travelling {
    Time arrives;
    Piece piece;
    Acknowledgement acknowledgement;
    int batch;
  };
  struct End {
    Transfer<int> transfer;
    double rate = 0;  // of what it sends, in bytes per second
    std::deque<Travelling> sent;
    Time free_at;
    std::vector<int> batches;  // that have arrived
    Time heard;
    Seconds longest_silence{};
    Seconds longest_queue{};
  };

  void connect(double bits_per_second, std::chrono::milliseconds latency) {
    latency_ = latency;
    for (End& end : ends_) {
      end.rate = bits_per_second / 8;
      end.heard = now_;
    }
  }

  // Returns how long it has taken, which is at most `limit`.
  Seconds run(std::size_t batches, Seconds limit = 10h) {
    const Time start = now_;
    while (now_ - start < limit && ends_[0].batches.size() + ends_[1].batches.size() < batches) {
      for (End& end : ends_) send(end);
      const auto next = [](const End& end) { return end.sent.empty() ? Time::max() : end.sent.front().arrives; };
      const std::size_t from = next(ends_[0]) <= next(ends_[1]) ? 0 : 1;
      if (ends_[from].sent.empty()) return ADD_FAILURE() << "nothing moves", limit;
      deliver(ends_[from], ends_[1 - from]);
    }
    return now_ - start;
  }

  void reconnect() {
    for (const std::size_t side : {0U, 1U}) {
      ends_[side].sent.clear();
      ends_[side].free_at = now_;
      EXPECT_TRUE(ends_[side].transfer.resume(ends_[1 - side].transfer.received()));
    }
  }

  std::array<End, 2> ends_;

 private:
  void send(End& end) const {
    for (auto next = end.transfer.next_piece(now_); next || end.transfer.owes_answer();
         next = end.transfer.next_piece(now_)) {
      const Piece piece = next ? next->piece : Piece();
      end.longest_queue = std::max<Seconds>(end.longest_queue, end.free_at - now_);
      end.free_at = std::max(end.free_at, now_) + std::chrono::ceil<std::chrono::nanoseconds>(
                                                      Seconds(static_cast<double>(piece.bytes + 50) / end.rate));
      end.sent.push_back({end.free_at + latency_, piece, end.transfer.acknowledge(), next ? *next->batch : 0});
    }
  }

  void deliver(End& from, End& to) {
    const Travelling packet = from.sent.front();
    from.sent.pop_front();
    now_ = packet.arrives;
    to.longest_silence = std::max<Seconds>(to.longest_silence, now_ - std::exchange(to.heard, now_));
    ASSERT_TRUE(to.transfer.take(packet.acknowledgement, now_));
    to.transfer.arrived(packet.piece, now_);
    if (packet.piece.ends_batch) to.batches.push_back(packet.batch);
  }

  Time now_{1h};
  std::chrono::milliseconds latency_{};
};

TEST_F(TransferOnALink, FillsEachLinkAndKeepsItsQueueShort) {
  for (const double bits : {64e3, 2e6, 100e6}) {
    for (const auto latency : {1ms, 40ms, 300ms}) {
      SCOPED_TRACE(std::to_string(bits) + " bit/s, " + std::to_string(latency.count()) + " ms");
      ends_ = {};
      connect(bits, latency);
      ends_[0].transfer.add(1, static_cast<std::size_t>(bits / 8 * 100));
      EXPECT_LT(run(1), 112s);
      EXPECT_LT(ends_[1].longest_silence, 1500ms);
      EXPECT_LT(ends_[0].longest_queue, bits > 1e6 ? 1200ms : 4s);
    }
  }
}

TEST_F(TransferOnALink, SendsAUsualBatchInOnePieceOnlyIfTheLinkIsFast) {
  for (const double bits : {100e6, 10e9}) {
    ends_ = {};
    connect(bits, 1ms);
    ends_[0].transfer.add(1, 100'000'000);
    run(1);
    ends_[0].transfer.add(2, (4U << 20U) + 1000);
    const auto next = ends_[0].transfer.next_piece({});
    EXPECT_EQ(next && next->piece.ends_batch, bits > 1e9);
  }
}

TEST_F(TransferOnALink, FillsBothDirectionsIfOneBeginsLater) {
  connect(10e6, 20ms);
  ends_[0].transfer.add(1, 125'000'000);
  run(1, 20s);
  ends_[1].transfer.add(2, 25'000'000);
  EXPECT_LT(run(1),
            20s / 0.7);  // As in TCP, acknowledgements that queue behind data cost each direction a part of its rate.
  EXPECT_EQ(ends_[0].batches, std::vector{2});
  EXPECT_LT(run(2), 65s);
}

TEST_F(TransferOnALink, DeliversEachBatchOnceAlthoughTheConnectionBreaksAgainAndAgain) {
  connect(1e6, 10ms);
  std::vector<int> sent;
  for (int batch = 1; batch <= 60; ++batch) {
    ends_[0].transfer.add(sent.emplace_back(batch), std::array<std::size_t, 4>{0, 1, 4096, 100'000}[batch % 4]);
  }
  for (int cut = 0; cut < 1000 && ends_[1].batches.size() < sent.size(); ++cut) {
    run(sent.size(), 1ms * (cut * 37 % 200));
    reconnect();
  }
  EXPECT_EQ(ends_[1].batches, sent);
}

TEST_F(TransferOnALink, RefusesImpossiblePositions) {
  connect(1e6, 10ms);
  ends_[0].transfer.add(1, 100'000);
  run(1);
  EXPECT_FALSE(ends_[0].transfer.resume(100'002));
  EXPECT_FALSE(ends_[0].transfer.resume(0)) << "it has acknowledged more";
}

TEST(Packets, CarryABatchInPiecesAndLetACancellationOvertakeIt) {
  std::string bytes(3'000'000, ' ');
  for (std::size_t i = 0; i < bytes.size(); ++i) bytes[i] = static_cast<char>(i * 7 + i / 1000);
  Packets sender;
  Packets receiver;
  sender.add({grpc::Slice(bytes.substr(0, 10)), grpc::Slice(), grpc::Slice(bytes.substr(10))});
  std::string arrived;
  grpc::ByteBuffer packet;
  for (int round = 0; arrived.empty(); ++round) {
    if (round == 2) sender.hurry_cancel(7);
    ASSERT_TRUE(sender.next(packet));
    const Arrival arrival = receiver.take(packet).value_or(Arrival());
    EXPECT_EQ(arrival.cancels.size(), round == 2 ? 1U : 0U);
    for (const grpc::Slice& slice : arrival.batch.value_or(proto_frame::Slices()))
      arrived.append(slice.begin(), slice.end());
    ASSERT_TRUE(receiver.next(packet) && sender.take(packet));
  }
  EXPECT_TRUE(arrived == bytes);
  EXPECT_FALSE(sender.next(packet));
}

TEST(Packets, RefuseOtherBytes) {
  for (const char* bytes : {"\x12\x7f", "\x08\x05", "\xff"}) {  // a cut piece, a position ahead, and no field
    EXPECT_FALSE(Packets().take(proto_frame::buffer_of({grpc::Slice(std::string(bytes))})));
  }
}

}  // namespace
}  // namespace penstock::proto_link
