// The node of Table::join(). Each row of the left table refers to at most one row of the right table, so a pair has the key
// of its left row.
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "penstock/detail/changes/row_event.hpp"
#include "penstock/detail/nodes/joins/join.hpp"
#include "penstock/detail/tables/prefetch.hpp"

namespace penstock::detail {

// Stores the rows of both sides, and links each left row to the right key that it refers to. So a change costs one
// search, and one step for each pair that it affects. The node saves nothing, because a restart rebuilds it.
template <class K, class Left, class RightKey, class Right, class Reference>
class TableJoinNode : public Join<TableJoinNode<K, Left, RightKey, Right, Reference>,
                                  RowEvent<K, std::pair<Left, Right>>, RowEvent<K, Left>, RowEvent<RightKey, Right>> {
 public:
  TableJoinNode(const NodeContext& context, Reference reference)
      : TableJoinNode::Join(context, "join"), reference_(std::move(reference)) {}

  template <std::size_t kSide, class Event>
  void receive(const Event& event, Delivery& delivery) {
    if constexpr (kSide == 0) {
      change_left(event, delivery);
    } else {
      change_right(event, delivery);
    }
  }

  template <std::size_t kSide>
  void input_ended(Delivery& delivery) {
    if (this->template port<0>().is_over() && this->template port<1>().is_over()) this->end_down(delivery);
  }

  void saves(SavedState& saved) override { declare_rebuilt(saved); }

 private:
  // A key of the right table. It exists while it has a row, or left rows refer to it.
  struct Target {
    std::optional<Right> row;
    const RightKey* key = nullptr;
    std::vector<RowNumber> referrers;
  };
  // Without a target, the entry is empty.
  struct LeftRow {
    Target* target = nullptr;
    std::size_t position = 0;  // among the referrers of its target
    K key = {};
    Left row = {};
  };

  void change_left(const RowEvent<K, Left>& event, Delivery& delivery) {
    const auto drop = [&] { erase_left(event, delivery); };
    const auto find_target = [&]() -> Target* {
      bool may_match = true;  // It is false for an empty optional, and for a value that no right key can have.
      const RightKey& key = detail::key_as<RightKey>(reference_, *event.row, may_match);
      return may_match ? &target_of(checked_key(key)) : nullptr;
    };
    if (event.number < lefts_.size()) prefetch(lefts_[event.number]);
    Target* const target = event.row ? call_or_drop(find_target, drop) : nullptr;
    if (target == nullptr) return drop();
    LeftRow& left = entry_of_row(lefts_, event.number);
    left.key = event.key;
    left.row = *event.row;
    const bool was_paired = left.target != nullptr && left.target->row;
    if (left.target != target) {
      target->referrers.push_back(event.number);
      if (left.target != nullptr) unlink(left);
      left.target = target;
      left.position = target->referrers.size() - 1;
    }
    if (target->row) return pass_pair(event.number, delivery);
    if (was_paired) output_.erase(*this, event.key, event.number, delivery);
  }

  void erase_left(const RowEvent<K, Left>& event, Delivery& delivery) {
    if (event.number >= lefts_.size() || lefts_[event.number].target == nullptr) return;
    const LeftRow left = std::exchange(lefts_[event.number], {});
    const bool was_paired = left.target->row.has_value();
    unlink(left);
    if (was_paired) output_.erase(*this, event.key, event.number, delivery);
  }

  void change_right(const RowEvent<RightKey, Right>& event, Delivery& delivery) {
    constexpr std::size_t kPrefetchedRows = 8;
    Target& target = target_of(event.key);
    const std::size_t pairs = target.row || event.row ? target.referrers.size() : 0;
    target.row = event.row;
    for (std::size_t i = 0, fetched = 0; i < pairs; ++i) {
      for (; fetched < std::min(pairs, i + kPrefetchedRows); ++fetched) prefetch(lefts_[target.referrers[fetched]]);
      const RowNumber number = target.referrers[i];
      if (event.row) {
        pass_pair(number, delivery);
      } else {
        output_.erase(*this, lefts_[number].key, number, delivery);
      }
    }
    erase_if_unused(target);
  }

  Target& target_of(const RightKey& key) {
    auto& entry = *targets_.try_emplace(key).first;
    entry.second.key = std::addressof(entry.first);
    return entry.second;
  }

  // The last referrer of the target takes the position of this one.
  void unlink(const LeftRow& left) {
    std::vector<RowNumber>& referrers = left.target->referrers;
    const std::size_t position = left.position;
    lefts_[referrers.back()].position = position;
    referrers[position] = referrers.back();
    referrers.pop_back();
    if (referrers.capacity() > 4 * referrers.size() + 64) referrers.shrink_to_fit();
    erase_if_unused(*left.target);
  }

  void erase_if_unused(const Target& target) {
    if (!target.row && target.referrers.empty()) targets_.erase(targets_.find(*target.key));
  }

  void pass_pair(RowNumber number, Delivery& delivery) {
    const LeftRow& left = lefts_[number];
    const auto fill = [&left](std::pair<Left, Right>& both) {
      both.first = left.row;
      both.second = *left.target->row;
    };
    output_.upsert(*this, left.key, number, fill, delivery);
  }

  const Reference reference_;
  std::vector<LeftRow> lefts_;  // by the numbers of the rows
  KeyMap<RightKey, Target> targets_;
  RowOutput<K, std::pair<Left, Right>> output_;
};

}  // namespace penstock::detail
