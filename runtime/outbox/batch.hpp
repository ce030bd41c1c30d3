// The rows that an outbox sends in one transaction. An outbox keeps the rows of a sink until a snapshot has them, so
// that a crash cannot make the sink write them twice: see README.md. A *batch* usually has the rows between two
// barriers. outbox.cpp keeps a list of batches, and CommitOrder (commit_order.hpp) reads those of other sinks.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "penstock/detail/outbox/outbox.hpp"
#include "penstock/detail/state/saved_table.hpp"

namespace penstock::detail {

// One batch, with a stamp for each row in the same order. A batch with a marker (marker.hpp) is part of the node's
// state. A *save* is a call of the node's saves() for a snapshot. The batch may be sent once the save with its last
// change is durable. Use it on the loop of the sink.
struct OutboxBatch {
  // Moves the rows with these indices to the empty batch `to`.
  void move_rows(const std::vector<std::size_t>& indices, OutboxBatch& to) {
    std::vector<bool> is_chosen(stamps.size());
    for (const std::size_t index : indices) is_chosen[index] = true;
    std::vector<Stamp> rest;
    for (std::size_t i = 0; i < stamps.size(); ++i) (is_chosen[i] ? to.stamps : rest).push_back(std::move(stamps[i]));
    stamps.swap(rest);
    rows->move_to(*to.rows, [&](std::size_t index) -> bool { return is_chosen[index]; });
  }

  std::shared_ptr<OutboxRows> rows;
  std::vector<Stamp> stamps = {};
  std::string marker = {};      // empty if the batch is sent at once, without a snapshot
  std::uint64_t save = 0;       // the number of the save that has its last change
  std::uint64_t opened_at = 0;  // when the batch was opened, by the logical clock of CommitOrder
  // The batch may have reached the destination, because it was sent or was loaded from a snapshot.
  bool is_in_doubt = false;
  // Refused or postponed rows were taken out of the batch, so a batch with a marker needs another snapshot.
  bool has_lost_rows = false;
  // The next batch has the postponed rows of this one, so marks wait for that batch instead.
  bool is_continued = false;
  Retried retried = {};  // the retries after the destination has refused rows
  // The entry of the batch in the node's state. It is empty without a marker.
  std::optional<SavedTable<OutboxBatch*>::Row> saved = {};
};

}  // namespace penstock::detail
