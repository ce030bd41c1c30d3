// The rows that an outbox sends in one transaction. An outbox keeps the rows of a sink until a snapshot has them: see
// README.md.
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
// state, and may be sent once the save with its last change is durable. Use it on the loop of the sink.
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
  std::uint64_t opened_at = 0;  // a time of the clock of CommitOrder
  bool is_in_doubt = false;
  bool has_lost_rows = false;
  bool is_continued = false;  // the next batch has its postponed rows, and marks wait for that one
  Retried retried = {};
  std::optional<SavedTable<OutboxBatch*>::Row> saved = {};
};

}  // namespace penstock::detail
