// Decides how long the postponed rows of an outbox wait for the other outboxes of its graph.
//
// They wait for all rows that the others had at that moment. If outboxes wait for each other, each commits the rows that it can.
// If none can commit a row, the one whose next batch is the oldest refuses its rows: all rows before them have had their attempt.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <vector>

#include "runtime/outbox/batch.hpp"

namespace penstock::detail {

class CommitOrder;

// An outbox, as the others see it.
class PeerOutbox : public Outbox {
 public:
  virtual const CommitOrder& precedence() const = 0;
  virtual const std::list<OutboxBatch>& batches() const = 0;
  virtual bool is_independent() const = 0;
  virtual bool is_halted() const = 0;
  virtual bool uses_markers() const = 0;
  // False while its first batch waits for a snapshot.
  virtual bool may_send() const = 0;
  // Further elements go into a new batch.
  virtual void close_batch() = 0;
  virtual void ask_for_snapshot() = 0;
};

// Use it on the node's loop.
class CommitOrder {
 public:
  enum class Step : std::uint8_t { kSend, kWait, kDivide, kHalt };

  CommitOrder(NodeBase& node, PeerOutbox& own) : node_(node), own_(own) {}

  // A clock that advances when any outbox opens a batch. Thread-safe.
  static std::uint64_t advance_clock() { return ++clock_; }
  static void advance_clock_to(std::uint64_t time);

  // These are about the first batch.
  Step next_step();
  // Whether its rows wait, and no outbox can go on without a snapshot.
  bool waits_for_snapshot() const;
  // For the attempt after kSend.
  Shipment::Patience patience() const { return turn_.patience; }
  void postpone(std::vector<std::size_t> rows);
  const std::vector<std::size_t>& postponed() const { return turn_.postponed; }
  // Call it when another batch becomes the first.
  void reset() { turn_ = {}; }

 private:
  struct Turn {
    Shipment::Patience patience = Shipment::Patience::kFirstAttempt;
    std::vector<std::size_t> postponed;
    std::uint64_t horizon = 0;             // it waits for the batches that were opened until then
    std::optional<std::size_t> rows_left;  // in those batches, before its last complete attempt
  };

  std::vector<PeerOutbox*> others() const;
  bool can_wait_for(const PeerOutbox& other) const;
  std::vector<PeerOutbox*> awaited() const;
  std::size_t awaited_rows() const;
  bool is_stuck() const;
  Step send_with(Shipment::Patience patience);

  inline static std::atomic<std::uint64_t> clock_{0};

  NodeBase& node_;
  PeerOutbox& own_;
  Turn turn_;
  bool has_warned_ = false;
};

}  // namespace penstock::detail
