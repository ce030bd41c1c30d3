// s.look_up(table, options).by(key_of_element, key_of_row): pairs each element with the latest row that has its key.
//
//   s      ---a-----b-----b-----|
//   table  -a1---------b1-------|
//   out    ---[a,a1][b]---[b,b1]|
//
// It emits a std::pair<T, std::optional<Row>>. The optional is empty if the table has no row with this key. A row replaces the
// earlier one with its key. The output has the order, the event times and the watermarks of s, and ends with s. The table needs no
// event time. To get the row that was valid at the time of the element, use as_of() of event_time.hpp.
//
// At the start, elements wait until the table is loaded: a file, a range or another finite source must have come to its end,
// and a tail, a query or a topic to the end of its backlog. Meanwhile the node pauses the sources of s. Elements do not wait for
// rows from emit(), from a queue or from a socket, or if one source feeds both streams.
//
// A row leaves the table in these cases:
// - A tombstone comes for its key: by(key_of_element, key_of_row, is_tombstone).
// - Its source reads a whole table again and no longer finds it, as from_postgres() with refresh does, also after a restart. If
//   the key has other rows in that result, the last one counts. Otherwise a replaced row of another source counts again. Only nodes
//   that treat each row alone may lie in between, such as map(), filter(), flatten(), buffer() and union_with(). The log names others.
// - It was deleted from a file between two runs with persist(). A restart reads an edited file again if it is the only source of
//   the table, feeds nothing else, and no node in between has a state. The rows of a tail or a folder stay.
//
// The application can read the table: see key_states.hpp.
//
// The node holds the token (token.hpp) of each row until the row leaves the table, or until s ends.
//
// Parameters:
// - table: the stream of the rows, which must be copyable.
// - options.max_rows: the number of keys that the table can have. Default: 10 million.
// - options.max_waiting: the number of elements that can wait for the table. Default: 10 million.
// - options.wait_for_table: if false, no element waits, and a failed source only causes a warning. Default: true.
// - options.keep_missing_rows: if true, only tombstones delete rows. Default: false.
// - the keys of by(): functions or pointers to members. Their results need std::hash and ==, or <.
// - is_tombstone: a function of the row or a pointer to a member, which gives a bool. Default: no row is a tombstone.
//
// Errors: throws Error for invalid options, and LoopError if the streams run on different loops. The node's error policy
// (failure.hpp) applies if a key function throws. A reached limit is an outage (error.hpp). The elements also fail with an outage
// after a source of the table has failed, until it is started again, or if it is closed before the table is loaded.
//
// Thread safety: the key functions run on the graph's loop. Without a loop, they run on the thread that calls emit(), and
// only one thread at a time may emit into the two streams. emit() does not block for an element that waits for the table.
//
// Example:
//
//   orders.look_up(rates).by(&Order::symbol, &Rate::symbol).starmap(in_euros).sink(print);
#pragma once

#include <any>
#include <cstddef>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "penstock/detail/nodes/join.hpp"
#include "penstock/detail/nodes/latest_rows.hpp"
#include "penstock/detail/nodes/state_access.hpp"
#include "penstock/detail/nodes/table_load.hpp"
#include "penstock/detail/time/by_time.hpp"

namespace penstock {
namespace detail {

template <class T, class Row, class Key, class RowKey, class Tombstone>
class LookUpNode : public Join<LookUpNode<T, Row, Key, RowKey, Tombstone>, std::pair<T, std::optional<Row>>, T, Row>,
                   public StateAccess {
  using Out = std::pair<T, std::optional<Row>>;
  using K = KeyOf<RowKey, Row>;
  static_assert(std::is_convertible_v<KeyOf<Key, T>, K>, "by() of look_up() needs two keys of the same type");
  static_assert(kCopyable<Row>, "look_up() emits a row several times: map() others to a std::shared_ptr");

 public:
  LookUpNode(const NodeContext& context, Key key, RowKey row_key, Tombstone is_tombstone, const LookUpOptions& options)
      : Join<LookUpNode, Out, T, Row>(context, "look_up", {.has_table = true}),
        StateAccess(&rows_, typeid(&rows_)),
        key_(std::move(key)),
        row_key_(std::move(row_key)),
        is_tombstone_(std::move(is_tombstone)),
        load_(*this, this->template port<0>(), this->template port<1>(), options, {&on_change, &on_sweep}) {}

  template <std::size_t kSide, class U>
  void receive(U&& value, Delivery& delivery) {
    if constexpr (kSide == 0) {
      const K& key = detail::invoke(key_, std::as_const(value));
      checked_key(key);
      if (!load_.is_loaded() || waiting_.size() > 0) [[unlikely]] {
        if (must_wait(delivery)) return wait(K(key), std::forward<U>(value), delivery);
      }
      emit(key, std::forward<U>(value), delivery);
    } else {
      K key = detail::invoke(row_key_, std::as_const(value));
      bool deletes = false;
      if constexpr (!std::is_null_pointer_v<Tombstone>)
        deletes = static_cast<bool>(detail::invoke(is_tombstone_, std::as_const(value)));
      if (rows_.find(checked_key(key)) == nullptr && !deletes) load_.admit_row(rows_.size());
      const RowOrigin origin = load_.origin_of(delivery);
      Token replaced;
      const Change change(*this);
      replaced = deletes ? rows_.erase(key)
                         : rows_.set(std::move(key), keep<Row>(std::forward<U>(value)),
                                     has_ended_ ? Token() : delivery.token(), origin);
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
    return waiting_.size() > 0 ? kUntimed : watermark;
  }
  std::size_t unflushed_elements() const override { return waiting_.size(); }

  void saves(SavedState& saved) override {
    const Change change(*this);
    const auto keys = saved.type<K>();
    const auto elements = saved.type<T>();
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
    if (waiting_.size() > 0) release(delivery);
  }

 private:
  struct Waiting {
    K key;
    T value;
    Stamp stamp;
  };

  static void on_change(NodeBase& node, Delivery& delivery) { static_cast<LookUpNode&>(node).release(delivery); }
  static void on_sweep(NodeBase& node, const TableSweep& sweep) {
    auto& self = static_cast<LookUpNode&>(node);
    std::vector<Token> gone;
    const Change change(self);
    gone = self.rows_.apply(sweep);
  }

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

  template <class U>
  void emit(const K& key, U&& value, Delivery& delivery) {
    const auto* const found = rows_.find(key);
    if (found == nullptr) return this->push_down(Out(std::forward<U>(value), std::nullopt), delivery);
    std::optional<WithToken> both;
    if (found->token) both.emplace(delivery, Token::join(delivery.token(), found->token));
    this->push_down(Out(std::forward<U>(value), found->row), delivery);
  }

  TableLoad::State release(Delivery& delivery) {
    const TableLoad::State state = load_.look();
    if (state != TableLoad::State::kLoading && waiting_.size() > 0) {
      while (waiting_.size() > 0) release_first(delivery);
      this->renew_watermark(delivery);
    }
    load_.set_elements_wait(waiting_.size() > 0);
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
      return guarded(*this, delivery, [&] { emit(element.key, std::move(element.value), delivery); });
    std::any failed;
    if constexpr (kRetriable<T>) failed = Carefully<T>::to_any(std::addressof(element.value), true);
    this->give_up(load_.error(), std::move(failed), delivery);
  }

  const Key key_;
  const RowKey row_key_;
  const Tombstone is_tombstone_;
  LatestRows<K, Row> rows_;
  ByEventTime<Waiting> waiting_;  // by the watermark before them
  EventNanos passed_ = kUntimed;
  TableLoad load_;
  bool has_ended_ = false;
};

}  // namespace detail

// The result of look_up(). It is not a node yet: by() creates one.
template <class T, class Row>
class LookUp {
 public:
  LookUp(const Stream<T>& elements, const Stream<Row>& table, const LookUpOptions& options)
      : elements_(elements), table_(table), options_(options) {
    options.max_rows.at_least(1, "look_up(): max_rows");
    options.max_waiting.at_least(1, "look_up(): max_waiting");
  }

  // Pairs elements with the rows that have equal keys. Each argument is a function or a pointer to a member.
  // A row for which is_tombstone(row) is true deletes the row with its key.
  template <class Key = detail::OverloadedFunctionNeedsALambda, class RowKey = detail::OverloadedFunctionNeedsALambda,
            class Tombstone = std::nullptr_t>
  Stream<std::pair<T, std::optional<Row>>> by(Key key_of_element, RowKey key_of_row,
                                              Tombstone is_tombstone = {}) const {
    static_assert(
        std::is_null_pointer_v<Tombstone> || std::is_invocable_v<const Tombstone&, const Row&>,
        "the third argument of by() must be bool is_tombstone(const Row&), or a pointer to a member of the row");
    const Stream<Row> rows = table_.handle(table_.template attach<detail::TableNode<Row>>());
    return detail::join_streams<detail::LookUpNode<T, Row, Key, RowKey, Tombstone>>(
        std::tie(elements_, rows), std::move(key_of_element), std::move(key_of_row), std::move(is_tombstone), options_);
  }

 private:
  Stream<T> elements_;
  Stream<Row> table_;
  LookUpOptions options_;
};

template <class T>
template <class Row>
auto Stream<T>::look_up(const Stream<Row>& table, const LookUpOptions& options) const {
  return LookUp<T, Row>(*this, table, options);
}

}  // namespace penstock
