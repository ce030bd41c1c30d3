// The rows that an outbox sends in one transaction.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "penstock/detail/outbox/outbox.hpp"
#include "penstock/detail/state/saved_table.hpp"

namespace penstock::detail {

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
  std::string marker = {};      // empty if it is sent at once
  std::uint64_t save = 0;       // that has its last change
  std::uint64_t opened_at = 0;  // on the clock of CommitOrder
  bool is_in_doubt = false;
  bool has_lost_rows = false;
  bool is_continued = false;  // the next batch has its postponed rows, and marks wait for that one
  Retried retried = {};
  std::optional<SavedTable<OutboxBatch*>::Row> saved = {};
};

}  // namespace penstock::detail
