// The node of Table::join(). Each row of the left table refers to at most one row of the right table, so a pair has the key
// of its left row.
#pragma once

#include <cstddef>
#include <optional>
#include <utility>

#include "penstock/detail/changes/row_event.hpp"
#include "penstock/detail/nodes/joins/join.hpp"
#include "penstock/detail/tables/linked_list.hpp"

namespace penstock::detail {

// Stores the rows of both sides, and links each left row to the right key that it refers to. So a change costs one or two
// searches, and one step for each pair that it affects. The node saves nothing, because a restart rebuilds it.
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
  struct Target;
  struct LeftRow : ListLinks {
    Left row = {};
    const K* key = nullptr;
    Target* target = nullptr;
  };
  // A key of the right table. It exists while it has a row, or left rows refer to it.
  struct Target {
    std::optional<Right> row;
    const RightKey* key = nullptr;
    LinkedList<LeftRow> referrers;
  };

  void change_left(const RowEvent<K, Left>& event, Delivery& delivery) {
    const auto drop = [&] { erase_left(event.key, delivery); };
    const auto find_target = [&]() -> Target* {
      bool may_match = true;  // It is false for an empty optional, and for a value that no right key can have.
      const RightKey& key = detail::key_as<RightKey>(reference_, *event.row, may_match);
      return may_match ? &target_of(checked_key(key)) : nullptr;
    };
    Target* const target = event.row ? call_or_drop(find_target, drop) : nullptr;
    if (target == nullptr) return drop();
    auto& [key, left] = *lefts_.try_emplace(event.key).first;
    left.key = std::addressof(key);
    left.row = *event.row;
    const bool was_paired = left.target != nullptr && left.target->row;
    if (left.target != target) {
      if (left.target != nullptr) unlink(left);
      left.target = target;
      target->referrers.push_back(left);
    }
    if (target->row) return pass_pair(left, delivery);
    if (was_paired) output_.erase(*this, event.key, delivery);
  }

  void erase_left(const K& key, Delivery& delivery) {
    const auto found = lefts_.find(key);
    if (found == lefts_.end()) return;
    const bool was_paired = found->second.target->row.has_value();
    unlink(found->second);
    lefts_.erase(found);
    if (was_paired) output_.erase(*this, key, delivery);
  }

  void change_right(const RowEvent<RightKey, Right>& event, Delivery& delivery) {
    Target& target = target_of(event.key);
    const bool had_row = target.row.has_value();
    target.row = event.row;
    for (const LeftRow* left = had_row || event.row ? target.referrers.first() : nullptr; left != nullptr;
         left = LinkedList<LeftRow>::after(left)) {
      if (event.row) {
        pass_pair(*left, delivery);
      } else {
        output_.erase(*this, *left->key, delivery);
      }
    }
    erase_if_unused(target);
  }

  Target& target_of(const RightKey& key) {
    auto& entry = *targets_.try_emplace(key).first;
    entry.second.key = std::addressof(entry.first);
    return entry.second;
  }

  void unlink(LeftRow& left) {
    left.target->referrers.erase(left);
    erase_if_unused(*left.target);
  }

  void erase_if_unused(const Target& target) {
    if (!target.row && target.referrers.empty()) targets_.erase(targets_.find(*target.key));
  }

  void pass_pair(const LeftRow& left, Delivery& delivery) {
    const auto fill = [&left](std::pair<Left, Right>& both) {
      both.first = left.row;
      both.second = *left.target->row;
    };
    output_.upsert(*this, *left.key, fill, delivery);
  }

  const Reference reference_;
  KeyMap<K, LeftRow> lefts_;
  KeyMap<RightKey, Target> targets_;
  RowOutput<K, std::pair<Left, Right>> output_;
};

}  // namespace penstock::detail
