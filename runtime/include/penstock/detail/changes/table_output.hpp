// The node of Table::changes(), through which each sink gets a table. It collects the changes of a burst (burst.hpp), and then
// emits the difference between the table and the rows that it has sent.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <utility>

#include "penstock/detail/changes/burst.hpp"
#include "penstock/detail/changes/sent_rows.hpp"

namespace penstock::detail {

// Call it in saves() of a table's output. Users do not see that node, so its state gets a name from the sink after it.
void name_after_sink(NodeBase& output, SavedState& saved);

// Saves the rows that it has sent. After a restart, the tables before it are rebuilt, and it sends only what differs from
// these rows. So the destination also follows a changed program.
//
// A crash must not leave a row in the destination of which the snapshot knows nothing. An outbox ensures that itself. For any
// other sink, a snapshot first *announces* the keys of a burst, which is emitted when that snapshot is durable. A key is *in doubt*
// from then until its sink has taken it without an error, and a restart sends all such keys again.
template <class K, class Row>
class TableOutputNode : public Operator<TableOutputNode<K, Row>, RowEvent<K, Row>, Change<Row>> {
  using Changes = typename SentRows<K, Row>::Changes;

 public:
  // Only a sink with an outbox passes address_of.
  TableOutputNode(NodeContext context, Rebuilds rebuilds, AddressOf<Row> address_of)
      : TableOutputNode::Operator(std::move(context), "changes", {.elements = ElementUse::kStores, .filters = true}),
        has_outbox_(address_of != nullptr),
        burst_(*this, std::move(rebuilds), [this](Delivery& delivery) { send_all(delivery); }),
        sent_(std::move(address_of)) {}

  void receive(const RowEvent<K, Row>& event, Delivery& /*delivery*/) {
    const bool is_rebuild = has_loaded_ && burst_.is_rebuild();
    if (event.row) {
      ChangedRow<Row>& changed = pending_.try_emplace(event.key).first->second;
      changed.row = *event.row;
      changed.is_deleted = false;
      changed.is_rebuilt = is_rebuild;
    } else if (const auto found = pending_.find(event.key); found == pending_.end()) {
      const Row* const last = last_row_of(event.key);
      if (last == nullptr) return;
      pending_.try_emplace(event.key, ChangedRow<Row>{*last, true});
    } else if (is_rebuild) {
      pending_.erase(found);
    } else {
      found->second.is_deleted = true;
    }
    burst_.note_change();
  }

  void mark_now(Mark mark, Delivery& delivery) override {
    if (mark.is_barrier() && !burst_.is_rebuild()) {
      if (!has_outbox_) announce();
      if (announced_.empty()) burst_.end_if_possible();
    }
    Upstreams::mark_now(mark, delivery);
  }
  void flush(Delivery& delivery) { burst_.at_end(delivery); }
  void dismantle() override { burst_.abandon(); }

  void saves(SavedState& saved) override {
    name_after_sink(*this, saved);
    const auto keys = saved.type<K>();
    const auto rows = saved.type<Row>();
    sent_.saves(saved, keys, rows);
    std::size_t doubts = failed_.size() + announced_.size();
    for (const Changes& burst : in_flight_) doubts += has_outbox_ ? 0 : burst.size();
    doubts = saved.count(doubts);
    if (saved.is_loading()) {
      has_loaded_ = true;
      for (; doubts > 0; --doubts) {
        const K key = keys.read();
        note_doubt(key, rows.read());
      }
      return;
    }
    const auto write = [&](const Changes& changes) {
      for (const auto& [key, changed] : changes) {
        keys.write(key);
        rows.write(changed.row);
      }
    };
    write(failed_);
    for (const Changes& burst : in_flight_) {
      if (!has_outbox_) write(burst);
    }
    write(announced_);
    if (!announced_.empty()) saved.when_durable([this, round = round_] { release(round); });
  }
  void on_restored(Delivery& /*delivery*/) override { burst_.note_change(); }

 private:
  const Row* last_row_of(const K& key) const {
    const auto found = announced_.find(key);
    if (found == announced_.end()) return sent_.find(key);
    return found->second.is_deleted ? nullptr : std::addressof(found->second.row);
  }

  void note_doubt(const K& key, Row row) {
    failed_.try_emplace(key).first->second = {std::move(row), true};
    sent_.doubt(key);
  }

  // Moves the pending changes to the announced ones.
  void announce() {
    Changes changes = std::exchange(pending_, {});
    // The first burst after a restart has all rows of the table, so the other keys are gone.
    if (std::exchange(has_loaded_, false)) {
      sent_.add_deletions(changes);
      for (const auto& [key, deletion] : failed_) changes.try_emplace(key, deletion);
    }
    if (changes.empty()) return;
    for (auto& [key, changed] : changes) {
      if (sent_.lacks(key, changed) || announced_.contains(key))
        announced_.try_emplace(key).first->second = std::move(changed);
    }
    ++round_;
    burst_.set_awaits_snapshot(!announced_.empty());
  }

  // A later round is not durable yet.
  void release(std::uint64_t round) {
    if (round != round_ || announced_.empty()) return;
    burst_.set_awaits_snapshot(false);
    if (pending_.empty()) {
      burst_.end_if_possible();
    } else {
      burst_.emit_part([this](Delivery& delivery) { send_announced(delivery); });
    }
  }

  void send_all(Delivery& delivery) {
    announce();
    burst_.set_awaits_snapshot(false);
    send_announced(delivery);
  }

  void send_announced(Delivery& delivery) {
    const auto burst = in_flight_.insert(in_flight_.end(), std::exchange(announced_, {}));
    const auto send = [this, burst](Delivery& to) {
      sent_.send(*burst, [&](Change<Row> change) { this->push_down(std::move(change), to); });
    };
    burst_.observe(delivery, send, [this, burst](bool has_failed) {
      for (auto& [key, changed] : *burst) {
        if (has_failed && !has_outbox_) {
          note_doubt(key, std::move(changed.row));
        } else if (const auto found = failed_.find(key); found != failed_.end()) {
          failed_.erase(found);
        }
      }
      in_flight_.erase(burst);
    });
  }

  const bool has_outbox_;
  Burst burst_;
  SentRows<K, Row> sent_;
  Changes pending_;
  // The keys of these three are in doubt. `failed_` has deletions, also for the keys that an earlier run has left in doubt.
  Changes announced_;
  std::list<Changes> in_flight_;
  Changes failed_;
  std::uint64_t round_ = 0;
  bool has_loaded_ = false;  // It is true from the load until the first burst is announced.
};

}  // namespace penstock::detail
