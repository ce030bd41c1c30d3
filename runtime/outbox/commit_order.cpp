// Decides how long the rows that a database has refused for a missing foreign key wait for the other sinks, which may
// still write the rows that they refer to.
#include "runtime/outbox/commit_order.hpp"

#include <algorithm>
#include <utility>

#include "penstock/log.hpp"

namespace penstock::detail {
namespace {

// Whether the outbox can make progress by itself: its first batch needs no snapshot, and has no postponed rows.
bool is_outbox_writing(const PeerOutbox* outbox) {
  return !outbox->batches().empty() && outbox->may_send() && outbox->commit_order().postponed().empty();
}

// Returns when the outbox has opened its second batch, or the largest time if it has none.
std::uint64_t start_of_next_batch(const PeerOutbox& outbox) {
  const std::list<OutboxBatch>& batches = outbox.batches();
  return batches.size() > 1 ? std::next(batches.begin())->opened_at : UINT64_MAX;
}

}  // namespace

void CommitOrder::advance_clock_to(std::uint64_t time) {
  std::uint64_t known = clock_;
  while (known < time && !clock_.compare_exchange_weak(known, time)) {
  }
}

std::vector<PeerOutbox*> CommitOrder::others() const {
  std::vector<PeerOutbox*> found;
  for (const NodePtr& node : node_.graph()->nodes()) {
    const auto* const owner = dynamic_cast<const OutboxOwner*>(node.get());
    if (owner == nullptr || node.get() == &node_ || node->loop() != node_.loop()) continue;
    if (auto& other = dynamic_cast<PeerOutbox&>(owner->outbox()); !other.is_independent()) found.push_back(&other);
  }
  return found;
}

// An outbox without markers cannot wait for one that needs a snapshot, because it holds up that snapshot itself.
bool CommitOrder::can_wait_for(const PeerOutbox& other) const { return own_.uses_markers() || other.may_send(); }

std::vector<PeerOutbox*> CommitOrder::awaited() const {
  std::vector<PeerOutbox*> found = others();
  std::erase_if(found, [this](const PeerOutbox* other) {
    return other->batches().empty() || other->batches().front().opened_at > turn_.horizon || !can_wait_for(*other);
  });
  return found;
}

std::size_t CommitOrder::awaited_rows() const {
  std::size_t rows = 0;
  for (const PeerOutbox* other : awaited()) {
    for (const OutboxBatch& batch : other->batches())
      rows += batch.opened_at <= turn_.horizon ? batch.stamps.size() : 0;
  }
  return rows;
}

void CommitOrder::postpone(std::vector<std::size_t> rows) {
  std::ranges::sort(rows);
  rows.erase(std::unique(rows.begin(), rows.end()), rows.end());
  turn_.postponed = std::move(rows);
  if (turn_.patience != Shipment::Patience::kFirstAttempt) return;
  // After the first attempt, the rows wait for the batches that exist now. Those are closed, so that later rows cannot
  // prolong the wait.
  turn_.horizon = clock_;
  for (PeerOutbox* other : others()) {
    other->close_batch();
    if (can_wait_for(*other) || std::exchange(has_warned_, true)) continue;
    log(LogLevel::kWarning, "persist",
        "'" + node_.name() + "' has at_once, so its rows cannot wait for a sink without it. If they fail because " +
            "they need the rows of that sink, give both sinks the same at_once");
  }
}

bool CommitOrder::waits_for_snapshot() const {
  if (turn_.postponed.empty() || !own_.uses_markers()) return false;
  const std::vector<PeerOutbox*> all = others();
  return std::ranges::none_of(all, is_outbox_writing) && !std::ranges::all_of(all, &PeerOutbox::may_send);
}

bool CommitOrder::is_stuck() const {
  return turn_.postponed.size() == own_.batches().front().stamps.size() && turn_.rows_left == awaited_rows();
}

CommitOrder::Step CommitOrder::send_with(Shipment::Patience patience) {
  turn_.patience = patience;
  turn_.postponed.clear();
  turn_.rows_left = awaited_rows();
  return Step::kSend;
}

CommitOrder::Step CommitOrder::next_step() {
  if (turn_.postponed.empty()) return Step::kSend;
  // Only with persist() does the next run have the rows of a halted outbox, so only then does this one halt too.
  if (node_.snapshotter() != nullptr && std::ranges::any_of(others(), &PeerOutbox::is_halted)) return Step::kHalt;
  const std::vector<PeerOutbox*> ahead = awaited();
  // If nothing is left to wait for, the last attempt follows. With kNone, a row that the database still refuses fails.
  if (ahead.empty()) return send_with(Shipment::Patience::kNone);
  if (std::ranges::any_of(ahead, is_outbox_writing)) return Step::kWait;
  // The awaited rows have changed since the last attempt, or there was no complete one, so another attempt may work.
  if (turn_.rows_left != awaited_rows()) return send_with(Shipment::Patience::kFurtherAttempt);
  // An awaited outbox cannot write before it has had a snapshot.
  if (const auto unsaved = std::ranges::find_if_not(ahead, &PeerOutbox::may_send); unsaved != ahead.end()) {
    (*unsaved)->ask_for_snapshot();
    return Step::kWait;
  }
  // Now the outboxes wait for each other. This one commits its rows that are not postponed, which may help the others.
  if (!is_stuck()) return Step::kDivide;
  // This outbox can commit nothing. It waits for one that can, or whose next batch is older. Otherwise it stops
  // waiting.
  const auto goes_first = [&](const PeerOutbox* other) {
    return !other->commit_order().is_stuck() || start_of_next_batch(*other) < start_of_next_batch(own_);
  };
  return std::ranges::any_of(ahead, goes_first) ? Step::kWait : send_with(Shipment::Patience::kNone);
}

}  // namespace penstock::detail
