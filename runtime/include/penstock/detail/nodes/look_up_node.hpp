// The node of look_up(), which pairs each element, such as an order, with the latest row of a table that has its key,
// such as an exchange rate. nodes/look_up.hpp describes the behaviour. The node stores the rows in LatestRows, and asks
// TableLoad whether the table is complete. A *tombstone* is a row that deletes its key, and a *sweep* removes the rows
// that a source no longer has.
#pragma once

#include <any>
#include <atomic>
#include <cstddef>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

#include "penstock/detail/nodes/joins/join.hpp"
#include "penstock/detail/nodes/latest_rows.hpp"
#include "penstock/detail/nodes/state_access.hpp"
#include "penstock/detail/nodes/table_load.hpp"
#include "penstock/detail/qt_check.hpp"
#include "penstock/detail/state/by_time.hpp"
#include "penstock/detail/state/shard_keys.hpp"

namespace penstock::detail {

// Pairs each element of its left input with the latest row of its key from the right input. Elements wait until
// TableLoad says that the table is complete, and then leave in their order, with the watermarks between them. The node
// changes its rows only under a StateAccess::Change, because other threads may read them.
template <class T, class Row, class Key, class RowKey, class Tombstone>
class LookUpNode : public Join<LookUpNode<T, Row, Key, RowKey, Tombstone>, std::pair<T, std::optional<Row>>, T, Row>,
                   public StateAccess {
  using Out = std::pair<T, std::optional<Row>>;
  using K = KeyOf<RowKey, Row>;
  static constexpr bool kConvertsKeys = !std::is_same_v<KeyOf<Key, T>, K>;
  static_assert(kCopyable<Row>, "look_up() emits a row several times: map() others to a std::shared_ptr");

 public:
  LookUpNode(const NodeContext& context, NodeFacts facts, Key key, RowKey row_key, Tombstone is_tombstone,
             const LookUpOptions& options)
      : Join<LookUpNode, Out, T, Row>(context, "look_up", facts),
        StateAccess(&rows_, typeid(&rows_), &load_),
        key_(std::move(key)),
        row_key_(std::move(row_key)),
        is_tombstone_(std::move(is_tombstone)),
        load_(*this, this->template port<0>(), this->template port<1>(), options, {&on_change, &on_sweep}) {}

  void show_key(const Upstreams& inlet, const void* element, ElementObserver& samples) const override {
    if (&inlet == &this->template port<0>()) detail::count_key_of<K, T>(samples, key_, element);
  }

  template <std::size_t kSide>
  void prefetch_input(const Upcoming& next) const {
    if constexpr (kSide == 0) {
      detail::prefetch_keys<K, T>(rows_.by_key(), key_, next);
    } else {
      detail::prefetch_keys<K, Row>(rows_.by_key(), row_key_, next);
    }
  }

  // Side 0 brings the elements, and side 1 the rows of the table.
  template <std::size_t kSide, class U>
  void receive(U&& value, Delivery& delivery) {
    if constexpr (kSide == 0) {
      bool may_match = true;
      const K& key = detail::key_as<K>(key_, std::as_const(value), may_match);
      // `may_match` is now false if the conversion to the key type of the rows has changed the key, so no row can
      // match. checked_key() throws for a key that does not equal itself, such as NaN.
      checked_key(key);
      if (!load_.is_loaded() || waiting_.size() > 0) [[unlikely]] {
        if (must_wait(delivery)) return wait(K(key), std::forward<U>(value), delivery);
      }
      load_.before_look_up();
      emit(may_match ? rows_.find(key) : nullptr, std::forward<U>(value), delivery);
    } else {
      K key = detail::key_of(row_key_, std::as_const(value));
      bool is_tombstone = false;
      if constexpr (!std::is_null_pointer_v<Tombstone>)
        is_tombstone = static_cast<bool>(detail::invoke(is_tombstone_, std::as_const(value)));
      const RowOrigin origin = load_.origin_of(delivery);
      // The tombstone of a refreshing source is stored like a row, because it counts only while that source has it.
      const bool deletes = is_tombstone && !is_refreshed_row(origin);
      if (rows_.find(checked_key(key)) == nullptr && !deletes) load_.admit_row(rows_.size());
      // This token is declared first so that it is released after the Change has ended. Its callback may emit.
      Token replaced;
      const Change change(*this);
      replaced = deletes ? rows_.erase(key)
                         : rows_.set(std::move(key), keep<Row>(std::forward<U>(value)),
                                     has_ended_ ? Token() : delivery.token(), origin, is_tombstone);
    }
  }

  template <std::size_t kSide>
  void input_ended(Delivery& delivery) {
    release(delivery);
  }
  template <std::size_t kSide>
  void input_left(Delivery& delivery) {
    release(delivery);
  }

  EventNanos on_watermark(EventNanos watermark, Delivery& /*delivery*/) override {
    // A watermark must not overtake waiting elements. kUntimed passes none on, and release_first() does that later.
    return waiting_.size() > 0 ? kUntimed : watermark;
  }
  std::size_t unflushed_elements() const override { return waiting_.size(); }

  void saves(SavedState& saved) override {
    const Change change(*this);
    const auto keys = saved.type<K>();
    const auto elements = saved.type<T>();
    declare_only_table(saved);
    if (waiting_.size() > 0) delay_reshard(saved, "has elements that wait for its table");
    rows_.saves(saved, keys);
    const auto write = [&](const Waiting& element) {
      keys.write(element.key);
      elements.write(element.value);
      saved.number(static_cast<std::uint64_t>(element.stamp.time));
    };
    waiting_.saves(saved, write, [&] {
      return Waiting{keys.read(), elements.read(), {{}, static_cast<EventNanos>(saved.number(0))}};
    });
  }
  void on_restored(Delivery& delivery) override {
    load_.watch_sources();
    note_unwritten(*this, waiting_.size());
    if (waiting_.size() > 0) release(delivery);
  }

 protected:
  // Returns whether no row can change any more, and no element waits. It is thread-safe.
  bool has_final_table() const { return has_final_table_; }
  const Key& key_of_element() const { return key_; }
  const LatestRows<K, Row>& latest_rows() const { return rows_; }

 private:
  // An element that waits for the table.
  struct Waiting {
    K key;
    T value;
    Stamp stamp;
  };

  // TableLoad calls these two functions: when the table may have become complete, and when rows are gone.
  static void on_change(NodeBase& node, Delivery& delivery) { static_cast<LookUpNode&>(node).release(delivery); }
  static void on_sweep(NodeBase& node, const TableSweep& sweep, bool& has_doubt) {
    auto& self = static_cast<LookUpNode&>(node);
    std::vector<Token> gone;
    const Change change(self);
    gone = self.rows_.apply(sweep, has_doubt);
  }

  // Whether a new element must wait for the table. Throws if a source of the table has failed.
  bool must_wait(Delivery& delivery) {
    const TableLoad::State state = release(delivery);
    if (state == TableLoad::State::kBroken) std::rethrow_exception(load_.error());
    return state == TableLoad::State::kLoading;
  }

  template <class U>
  void wait(K key, U&& value, Delivery& delivery) {
    load_.admit_element(waiting_.size());
    waiting_.add(this->template port<0>().input_watermark(),
                 {std::move(key), keep<T>(std::forward<U>(value)), delivery.stamp()});
  }

  // Finds the row of an element that has waited. If its key has another type than those of the rows, it was converted,
  // and `may_match` is false if that changed its value. The stored key lacks that flag, so the key is computed again.
  const typename LatestRows<K, Row>::Entry* row_for(const Waiting& element) const {
    if constexpr (kConvertsKeys) {
      bool may_match = true;
      const K& key = detail::key_as<K>(key_, element.value, may_match);
      return may_match ? rows_.find(key) : nullptr;
    } else {
      return rows_.find(element.key);
    }
  }

  template <class U>
  void emit(const typename LatestRows<K, Row>::Entry* found, U&& value, Delivery& delivery) {
    if (found == nullptr || found->choice.is_tombstone())
      return this->push_down(Out(std::forward<U>(value), std::nullopt), delivery);
    // The result also carries the token of the row, so the row does not count as done before the result does.
    std::optional<WithToken> both;
    if (found->token) both.emplace(delivery, Token::join(delivery.token(), found->token));
    this->push_down(Out(std::forward<U>(value), found->row), delivery);
  }

  // Updates and returns the state of the table. Unless it is still loading, the waiting elements are emitted, or fail
  // if the table is broken. If the stream of elements has ended and none waits, the output ends.
  TableLoad::State release(Delivery& delivery) {
    const TableLoad::State state = load_.look();
    if (state != TableLoad::State::kLoading && waiting_.size() > 0) {
      while (waiting_.size() > 0) release_first(delivery);
      this->renew_watermark(delivery);
    }
    load_.set_elements_wait(waiting_.size() > 0);
    has_final_table_ = this->template port<1>().is_over() && load_.is_loaded() && waiting_.size() == 0;
    if (waiting_.size() == 0 && this->template port<0>().is_over() && !std::exchange(has_ended_, true)) {
      this->end_down(delivery);
      rows_.release_tokens();
    }
    return state;
  }

  // Each watermark keeps its position among the elements, so the wait does not change which of them are late.
  void release_first(Delivery& delivery) {
    const EventNanos watermark = waiting_.first_time();
    if (watermark > passed_) return this->pass_down(Mark::watermark(passed_ = watermark), delivery);
    Waiting element = waiting_.take_first().item;
    const WithStamp own(delivery, std::move(element.stamp));
    if (load_.is_loaded())
      return guarded(*this, delivery, [&] { emit(row_for(element), std::move(element.value), delivery); });
    std::any failed;
    if constexpr (kRetriable<T>) failed = Carefully<T>::to_any(std::addressof(element.value), true);
    this->give_up(load_.error(), std::move(failed), delivery);
  }

  const Key key_;
  const RowKey row_key_;
  const Tombstone is_tombstone_;
  LatestRows<K, Row> rows_;
  // The time of each element here is the watermark that came before it.
  ByEventTime<Waiting> waiting_;
  EventNanos passed_ = kUntimed;  // the last watermark that release_first() has passed on
  TableLoad load_;
  bool has_ended_ = false;
  std::atomic<bool> has_final_table_{false};
};

}  // namespace penstock::detail
