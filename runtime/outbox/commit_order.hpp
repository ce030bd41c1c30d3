// Keeps foreign keys between several sinks working. Each sink has its own transactions, so an order may reach a
// database before the customer that it refers to. The sink of the orders then *postpones* that row instead of failing
// it. This file decides how long the postponed rows of an outbox wait for the other outboxes of its graph.
//
// Postponed rows wait for all rows that the other outboxes had at that moment. If outboxes wait for each other, each
// commits the rows that it can. If none can commit a row, the one whose next batch is the oldest stops waiting, and
// its rows fail if the database still refuses them. All rows before them have had their attempt by then.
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

// The interface through which the CommitOrder of one outbox sees the other outboxes on the same loop.
class PeerOutbox : public Outbox {
 public:
  virtual const CommitOrder& commit_order() const = 0;
  virtual const std::list<OutboxBatch>& batches() const = 0;
  // Whether the user has declared that no row of another sink refers to these rows.
  virtual bool is_independent() const = 0;
  // Whether the outbox has stopped after an error.
  virtual bool is_halted() const = 0;
  // Whether batches wait for a snapshot. That needs persist(), and excludes the option at_once.
  virtual bool uses_markers() const = 0;
  // Returns false while the first batch waits for a snapshot.
  virtual bool may_send() const = 0;
  // Makes further elements go into a new batch.
  virtual void close_batch() = 0;
  virtual void ask_for_snapshot() = 0;
};

// Decides for one outbox what happens to its first batch: it is sent, waits, or is divided into postponed and other
// rows, or the outbox halts. The object describes only that batch, so reset() it for the next one. Use it on the node's
// loop.
class CommitOrder {
 public:
  enum class Step : std::uint8_t { kSend, kWait, kDivide, kHalt };

  CommitOrder(NodeBase& node, PeerOutbox& own) : node_(node), own_(own) {}

  // These functions advance a logical clock of the process, which orders the batches of all outboxes by when they were
  // opened. Thread-safe.
  static std::uint64_t advance_clock() { return ++clock_; }
  static void advance_clock_to(std::uint64_t time);

  // This function and the following ones are about the first batch of the outbox.
  Step next_step();
  // Whether the batch has postponed rows, and no outbox can continue without a snapshot.
  bool waits_for_snapshot() const;
  // Returns whether the attempt after kSend may postpone rows.
  Shipment::Patience patience() const { return turn_.patience; }
  // Notes the indices of the rows that the last attempt has postponed.
  void postpone(std::vector<std::size_t> rows);
  const std::vector<std::size_t>& postponed() const { return turn_.postponed; }
  // Call it when another batch becomes the first.
  void reset() { turn_ = {}; }

 private:
  // The attempts of the first batch so far.
  struct Turn {
    Shipment::Patience patience = Shipment::Patience::kFirstAttempt;
    std::vector<std::size_t> postponed;
    std::uint64_t horizon = 0;             // the rows wait for the batches that were opened until this time
    std::optional<std::size_t> rows_left;  // the rows of those batches, before the last complete attempt
  };

  // Returns the other outboxes of the graph that run on this loop and are not independent.
  std::vector<PeerOutbox*> others() const;
  bool can_wait_for(const PeerOutbox& other) const;
  // Returns the outboxes that still have batches for which the postponed rows wait.
  std::vector<PeerOutbox*> awaited() const;
  std::size_t awaited_rows() const;
  // Whether all rows of the batch are postponed, and the awaited rows have not changed since the last attempt.
  bool is_stuck() const;
  Step send_with(Shipment::Patience patience);

  inline static std::atomic<std::uint64_t> clock_{0};

  NodeBase& node_;
  PeerOutbox& own_;
  Turn turn_;
  bool has_warned_ = false;
};

}  // namespace penstock::detail
