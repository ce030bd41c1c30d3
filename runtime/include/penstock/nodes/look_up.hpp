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
// rows from emit(), from a queue or from a socket, or if one source feeds both streams. So a total of the same source comes too late
// to be the table, and the log says so.
//
// A row leaves the table in these cases:
// - A tombstone comes for its key: by(key_of_element, key_of_row, is_tombstone).
// - Its source reads a whole table again and no longer finds it, as from_postgres() with refresh does, also after a restart. If
//   the key has other rows in that result, the last one counts. Otherwise a replaced row of another source counts again. Only nodes
//   that treat each row alone may lie in between, such as map(), filter(), flatten(), buffer() and union_with(). The log names others.
// - It was deleted from a file between two runs with persist(). A restart reads an edited file again if it is the only source of
//   the table, feeds nothing else, and no node in between has a state. The rows of a tail stay.
//
// Between scatter() and gather(), the table is in the client too. Once its stream has ended, the workers that read the blocks of a file
// get a copy of up to 256 MiB, and call key_of_element themselves. The policy of the next gather() applies to the node.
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

#include <cstddef>
#include <optional>
#include <tuple>
#include <type_traits>
#include <utility>

#include "penstock/detail/nodes/look_up_node.hpp"

namespace penstock {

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
    return add<detail::LookUpNode>({.has_table = true}, std::move(key_of_element), std::move(key_of_row),
                                   std::move(is_tombstone));
  }

  // ---- for the library ----
  template <template <class...> class Node, class Key, class RowKey, class Tombstone>
  auto add(detail::NodeFacts facts, Key key_of_element, RowKey key_of_row, Tombstone is_tombstone) const {
    static_assert(
        std::is_null_pointer_v<Tombstone> || std::is_invocable_v<const Tombstone&, const Row&>,
        "the third argument of by() must be bool is_tombstone(const Row&), or a pointer to a member of the row");
    detail::refuse_table_from_end(*elements_.pin(), *table_.pin());
    facts.forgets_rows = !options_.keep_missing_rows;
    const Stream<Row> rows = table_.handle(table_.template attach<detail::TableNode<Row>>());
    return detail::join_streams<Node<T, Row, Key, RowKey, Tombstone>>(std::tie(elements_, rows), facts,
                                                                      std::move(key_of_element), std::move(key_of_row),
                                                                      std::move(is_tombstone), options_);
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
