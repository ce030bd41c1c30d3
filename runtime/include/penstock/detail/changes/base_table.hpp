// The node of table(), which applies changes to the rows that it stores. It is the only node of a table whose rows
// persist() needs: after a restart it passes all of them on again, and so rebuilds the joins and groups after it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "penstock/change.hpp"
#include "penstock/detail/changes/row_event.hpp"
#include "penstock/detail/graph/any_loop.hpp"
#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/state/keyed_state.hpp"

namespace penstock::detail {

// These throw the errors of a table(). `members` has the names of the row's members, and `missing` a bit for each of them.
[[noreturn]] void refuse_further_row(const NodeBase& table, std::size_t rows);
[[noreturn]] void refuse_unknown_values(const NodeBase& table, const std::string& members, std::uint32_t missing);
[[noreturn]] void refuse_keyless_deletion(const NodeBase& table, const std::string& members, std::uint32_t missing);

// Copies the members whose bits are set.
template <class Row>
void copy_members(const Row& from, Row& to, std::uint32_t bits) {
  detail::visit_fields(from, [&](const auto&... sources) {
    return detail::visit_fields(to, [&](auto&... targets) {
      const auto copy = [&bits](const auto& source, auto& target) {
        if ((bits & 1U) != 0) target = source;
        bits >>= 1U;
      };
      (copy(sources, targets), ...);
      return true;
    });
  });
}

// Takes elements of type In, which are changes or plain rows. A change that fails leaves the table as it was.
template <class In, class Key, class Row = typename RowOfChange<In>::type, class K = KeyOf<Key, Row>>
class BaseTableNode : public Operator<BaseTableNode<In, Key, Row, K>, In, RowEvent<K, Row>> {
 public:
  BaseTableNode(NodeContext context, Key key, std::size_t max_rows, std::shared_ptr<Rebuild> rebuild)
      : BaseTableNode::Operator(std::move(context), "table", {.elements = ElementUse::kStores, .keeps_rows = true}),
        key_(std::move(key)),
        max_rows_(max_rows),
        rebuild_(std::move(rebuild)) {
    need_any_loop(*this);
    rows_.load_in_any_order();
  }

  template <class U>
  void receive(U&& element, Delivery& delivery) {
    if constexpr (std::is_same_v<In, Row>) {
      upsert(std::forward<U>(element), 0, delivery);
    } else if (element.kind == ChangeKind::kNone || (element.position != 0 && element.position < truncated_at_)) {
      note_dropped(*this);
    } else if (element.kind == ChangeKind::kTruncation) {
      truncate(element.position, delivery);
    } else if (element.is_deletion()) {
      erase(element, delivery);
    } else if (element.missing != 0) {
      upsert(completed(element), element.position, delivery);
    } else {
      const std::int64_t position = element.position;
      upsert(std::forward<U>(element).row, position, delivery);
    }
  }

  EventNanos on_watermark(EventNanos /*watermark*/, Delivery& /*delivery*/) override { return kUntimed; }
  void change_timing(Timing& timing) const override { remove_times(timing); }

  void saves(SavedState& saved) override {
    const auto keys = saved.type<K>();
    const auto rows = saved.type<Row>();
    saved.numbers(truncated_at_);
    const auto write = [&](Latest& latest) {
      rows.write(latest.row);
      saved.numbers(latest.position);
    };
    rows_.saves(saved, keys, write, [&](const K& key) {
      Latest latest{rows.read(), 0, numbers_.take()};
      saved.numbers(latest.position);
      // Later changes would miss the row if the program had another key now.
      if (!are_same_keys(key, detail::key_of(key_, latest.row)))
        throw Error("its rows have other keys than in the last run. Undo the change of the key");
      rows_.emplace(key, std::move(latest));
    });
    if (saved.is_loading()) rebuild_->is_pending = true;
  }

  void on_restored(Delivery& /*delivery*/) override {
    const auto pass_all = [this](Delivery& delivery) {
      for (const auto& [key, latest] : rows_)
        output_.upsert(
            *this, key, latest->number, [&row = latest->row](Row& to) { to = row; }, delivery);
    };
    if (deliver(*this, {}, pass_all, [this] { rebuild_->is_pending = false; })) rebuild_->is_pending = false;
  }

 private:
  struct Latest {
    Row row;
    std::int64_t position = 0;
    RowNumber number = 0;
  };

  static bool are_same_keys(const K& a, const K& b) {
    if constexpr (Hashable<K>) {
      return detail::are_equal_keys(a, b);
    } else {
      return !(a < b) && !(b < a);
    }
  }

  template <class U>
  void upsert(U&& row, std::int64_t position, Delivery& delivery) {
    const K key = detail::key_of(key_, std::as_const(row));
    RowNumber number = 0;
    if (const auto found = rows_.find(checked_key(key)); found != rows_.end()) {
      Latest& latest = found->second.change();
      latest.row = row;
      latest.position = position;
      number = latest.number;
    } else {
      if (rows_.size() >= max_rows_) refuse_further_row(*this, rows_.size());
      number = numbers_.take();
      rows_.emplace(key, Latest{row, position, number});
    }
    const WithTime untimed(delivery, kUntimed, delivery.origin());
    output_.upsert(
        *this, key, number, [&row](Row& to) { to = std::forward<U>(row); }, delivery);
  }

  // Returns the row of an upsert, with the old values of the members that its message has left out.
  Row completed(const Change<Row>& change) const {
    Row row = change.row;
    if constexpr (HasMemberNames<Row>) {
      const auto old = rows_.find(detail::key_of(key_, change.row));
      if (old == rows_.end()) refuse_unknown_values(*this, member_names_of<Row>(), change.missing);
      detail::copy_members(old->second->row, row, change.missing);
    }
    return row;
  }

  void erase(const Change<Row>& change, Delivery& delivery) {
    const K key = detail::key_of(key_, change.row);
    if constexpr (HasMemberNames<Row>) {
      // If the values of another row change the key, then the key needs a member that the message lacks. One row may have
      // the default value there, so it tries two.
      auto other = rows_.begin();
      for (int tries = change.missing != 0 ? 2 : 0; tries > 0 && other != rows_.end(); --tries, ++other) {
        Row filled = change.row;
        detail::copy_members(other->second->row, filled, change.missing);
        if (!are_same_keys(key, detail::key_of(key_, filled)))
          refuse_keyless_deletion(*this, member_names_of<Row>(), change.missing);
      }
    }
    if (!erase_key(key, delivery)) note_dropped(*this);
  }

  bool erase_key(const K& key, Delivery& delivery) {
    const auto found = rows_.find(key);
    if (found == rows_.end()) return false;
    const RowNumber number = found->second->number;
    numbers_.give_back(number);
    rows_.erase(found);
    const WithTime untimed(delivery, kUntimed, delivery.origin());
    output_.erase(*this, key, number, delivery);
    return true;
  }

  // Other partitions may be ahead of the truncation or behind it. So it spares later rows, and receive() drops earlier changes.
  void truncate(std::int64_t position, Delivery& delivery) {
    if (position > truncated_at_) truncated_at_ = position;
    std::vector<K> keys;
    for (const auto& [key, latest] : rows_) {
      if (position == 0 || latest->position <= position) keys.push_back(key);
    }
    for (const K& key : keys) erase_key(key, delivery);
  }

  const Key key_;
  const std::size_t max_rows_;
  const std::shared_ptr<Rebuild> rebuild_;
  KeyedState<K, Latest> rows_;
  RowNumbers numbers_;
  std::int64_t truncated_at_ = 0;  // the position of the latest truncation
  RowOutput<K, Row> output_;
};

}  // namespace penstock::detail
