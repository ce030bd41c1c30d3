// The node of Table::by() with sum(), count() or mean(). It turns a table into one that has a row for each group.
#pragma once

#include <cstddef>
#include <exception>
#include <memory>
#include <utility>
#include <vector>

#include "penstock/detail/changes/reversible_sums.hpp"
#include "penstock/detail/changes/row_event.hpp"
#include "penstock/totals.hpp"

namespace penstock::detail {

template <class G, class Aggregate>
using GroupTotal = KeyedTotal<G, decltype(std::declval<const Aggregate&>().result(0))>;

// Remembers the group and the value of each row, so that it takes out exactly what it has put in. Aggregate is a class of
// reversible_sums.hpp. The node saves nothing, because a restart rebuilds it.
template <class K, class Row, class GroupOf, class ValueOf, class Aggregate, class G = KeyOf<GroupOf, Row>,
          class Total = GroupTotal<G, Aggregate>>
class TableGroupsNode : public Operator<TableGroupsNode<K, Row, GroupOf, ValueOf, Aggregate, G, Total>,
                                        RowEvent<K, Row>, RowEvent<G, Total>> {
 public:
  TableGroupsNode(const NodeContext& context, const char* kind, GroupOf group_of, ValueOf value_of)
      : TableGroupsNode::Operator(context, Stateless{kind}),
        group_of_(std::move(group_of)),
        value_of_(std::move(value_of)) {}

  void receive(const RowEvent<K, Row>& event, Delivery& delivery) {
    const auto drop = [&] { erase(event.number, delivery); };
    if (!event.row) return drop();
    const auto look = [&] {
      const typename Aggregate::Value value = detail::invoke(value_of_, *event.row);
      return Share{&group_with(checked_key(detail::key_of(group_of_, *event.row))), value};
    };
    const Share now = call_or_drop(look, drop);
    const Share before = std::exchange(entry_of_row(shares_, event.number), now);
    now.apply(1);
    if (before.group != nullptr) before.apply(-1);
    if (before.group != nullptr && before.group != now.group) pass_on(*before.group, delivery);
    pass_on(*now.group, delivery);
  }

 private:
  struct Group {
    const G* key = nullptr;
    RowNumber number = 0;
    std::size_t rows = 0;
    Aggregate aggregate;
  };
  // The contribution of one row.
  struct Share {
    Group* group = nullptr;
    [[no_unique_address]] typename Aggregate::Value value = {};

    void apply(int sign) const {
      group->rows += static_cast<std::size_t>(sign);
      group->aggregate.change(value, sign);
    }
  };

  Group& group_with(const G& key) {
    const auto [entry, is_new] = groups_.try_emplace(key);
    if (is_new) {
      entry->second.key = std::addressof(entry->first);
      entry->second.number = numbers_.take();
    }
    return entry->second;
  }

  void erase(RowNumber number, Delivery& delivery) {
    if (number >= shares_.size() || shares_[number].group == nullptr) return;
    const Share before = std::exchange(shares_[number], {});
    before.apply(-1);
    pass_on(*before.group, delivery);
  }

  // A sum that does not fit fails without its row, which stays in the group. The group has no result until its sum fits again.
  void pass_on(const Group& group, Delivery& delivery) {
    if (group.rows == 0) {
      output_.erase(*this, *group.key, group.number, delivery);
      numbers_.give_back(group.number);
      groups_.erase(groups_.find(*group.key));
      return;
    }
    const auto fill = [&group](Total& total) {
      total.key = *group.key;
      total.value = group.aggregate.result(group.rows);
    };
    try {
      output_.upsert(*this, *group.key, group.number, fill, delivery);
    } catch (const Error&) {
      output_.erase(*this, *group.key, group.number, delivery);
      note_rowless_error(*this);
      this->give_up(std::current_exception(), {}, delivery);
    }
  }

  const GroupOf group_of_;
  const ValueOf value_of_;
  KeyMap<G, Group> groups_;
  RowNumbers numbers_;
  std::vector<Share> shares_;  // by the numbers of the rows
  RowOutput<G, Total> output_;
};

}  // namespace penstock::detail
