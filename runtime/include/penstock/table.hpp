// s.table(key, options): keeps the latest row of each key, as a table whose results follow updates and deletions.
//
//   in   -a1--b2-----a5---[-b]--|
//   out  -------3-------7------5|      table(letter).by(all).sum(number).changes()
//
// The elements of s are changes (change.hpp), or plain rows that replace the row with their key. Deleting an unknown key
// changes nothing. filter(), map(), join() and by() make further tables, whose rows always equal a computation from nothing.
//
// A sink gets a table through changes(), which emits one Change for each key that has changed in a burst. With persist(), a
// burst ends with each snapshot. Without it, a burst ends after a pause of about 50 ms, or after a second. The end of the
// stream and drain() end it too. While a sink is busy, its burst goes on, so no source waits for it.
//
// to_postgres() upserts and deletes the rows of a table, and to_kafka() writes tombstones. Other sinks get the changes.
//
// persist() saves the rows of each table(), and those that each sink has got. A restart computes everything in between again,
// and sends the sinks only the differences. So you may change a filter or add a sink between two runs. Without persist(), a
// from_kafka() before a table reads its topics from the beginning. With several shards, a table needs exchange() without a
// key before it.
//
// The rows have no event time. The token (token.hpp) of a change is released when the table has applied it.
//
// Parameters:
// - key: a function of the row or a pointer to a member, which gives its primary key. That needs std::hash and ==, or <.
// - options.max_rows: the number of rows that the table can store. Default: 10 million.
//
// Errors: throws Error for invalid options. If a change fails before the table and no policy (failure.hpp) handles that,
// the sources stop, and the next run reads it again. If a later function throws, the policy of its node applies, and the row is
// missing from that node's table until it changes again. A row beyond max_rows fails with an outage (error.hpp).
//
// Thread safety: a table needs a loop, and takes default_loop() if the graph has none. All functions run there.
//
// Example:
//
//   const auto orders = order_changes.table(&Order::id);
//   const auto revenue = orders.join(customers, &Order::customer_id).by(region_of).sum(amount_of);
//   revenue.sink(show_change);
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>

#include "penstock/change.hpp"
#include "penstock/decimal.hpp"
#include "penstock/detail/changes/base_table.hpp"
#include "penstock/detail/changes/table_groups.hpp"
#include "penstock/detail/changes/table_join.hpp"
#include "penstock/detail/changes/table_output.hpp"
#include "penstock/stream.hpp"

namespace penstock {

template <class K, class Row, class GroupOf>
class TableGroups;

// A handle to a table, which has at most one Row for each key of type K.
template <class K, class Row>
class Table : public NodeHandle {
  using Function = detail::OverloadedFunctionNeedsALambda;
  using Event = detail::RowEvent<K, Row>;
  static_assert(std::is_default_constructible_v<K> && std::is_default_constructible_v<Row> &&
                    std::is_copy_assignable_v<Row> && !detail::MayRefer<Row>,
                "a table stores its keys and rows, so they need a default constructor, must be copyable, and must have "
                "no views: replace std::string_view with std::string");

 public:
  // Sets what happens to rows that fail: see failure.hpp. Returns the same table.
  Table on_error(ErrorPolicy policy) const { return with_policy(*this, std::move(policy)); }
  // Sets the name of the node in errors, logs, pictures and the state file. Returns the same table.
  Table named(std::string name) const { return with_name(*this, std::move(name)); }

  // Returns the table of the rows for which predicate(row, extra...) is true.
  template <class F = Function, class... Extra>
  Table filter(F predicate, Extra... extra) const {
    auto test = [bound = detail::with_extra(std::move(predicate), std::move(extra)...)](const Row& row) {
      return static_cast<bool>(detail::invoke(bound, row));
    };
    return add<detail::RowFilterNode<K, Row, decltype(test)>>(std::move(test));
  }

  // Returns a table with the same keys, whose rows are function(row, extra...).
  template <class F = Function, class... Extra>
  auto map(F function, Extra... extra) const {
    auto bound = detail::with_extra(std::move(function), std::move(extra)...);
    if constexpr (requires { F::kTakesKeyOfTable; }) {
      return map_with_key(std::move(bound));
    } else {
      return map_with_key(
          [bound = std::move(bound)](const K& /*key*/, const Row& row) { return detail::invoke(bound, row); });
    }
  }

  // Pairs each row with the row of `other` that has the key reference(row): an inner join on a foreign key. The rows of the
  // result are std::pair, and have the keys of this table. An empty std::optional matches no row.
  template <class OtherKey, class OtherRow, class Reference = Function>
  Table<K, std::pair<Row, OtherRow>> join(const Table<OtherKey, OtherRow>& other, Reference reference) const {
    using Node = detail::TableJoinNode<K, Row, OtherKey, OtherRow, Reference>;
    detail::Rebuilds both = rebuilds_;
    both.insert(both.end(), other.rebuilds_.begin(), other.rebuilds_.end());
    return {detail::join_streams<Node>(std::tie(events_, other.events_), std::move(reference)), std::move(both)};
  }

  // Groups the rows by group_of(row). Call sum(), count() or mean() next.
  template <class GroupOf = Function>
  TableGroups<K, Row, GroupOf> by(GroupOf group_of) const {
    return {*this, std::move(group_of)};
  }

  // Returns a stream with one change for each key that has changed in a burst. The deletions of a burst come first.
  Stream<Change<Row>> changes() const { return changes_for({}); }
  // Calls function(change, extra...) for each element of changes().
  template <class F = Function, class... Extra>
  Sink sink(F function, Extra... extra) const {
    return changes().sink(std::move(function), std::move(extra)...);
  }
  // Calls op(table), as for to_postgres() and to_kafka(). If `op` takes only streams, it gets changes().
  template <class Op>
  auto pipe(Op&& op) const {
    if constexpr (std::is_invocable_v<Op, const Table&>) {
      return detail::invoke(std::forward<Op>(op), *this);
    } else {
      return changes().pipe(std::forward<Op>(op));
    }
  }

  // ---- for the library ----
  Table(Stream<Event> events, detail::Rebuilds rebuilds)
      : NodeHandle(events), events_(std::move(events)), rebuilds_(std::move(rebuilds)) {}

  // Like map(), with function(key, row).
  template <class F>
  auto map_with_key(F function) const {
    using Result = std::remove_cvref_t<std::invoke_result_t<const F&, const K&, const Row&>>;
    return add<detail::RowMapNode<K, Row, Result, F>>(std::move(function));
  }
  // Like changes(), for a destination that has a key of its own.
  Stream<Change<Row>> changes_for(detail::AddressOf<Row> address_of) const {
    return events_.handle(events_.template attach<detail::TableOutputNode<K, Row>>(rebuilds_, std::move(address_of)));
  }

 private:
  template <class, class>
  friend class Table;
  template <class, class, class>
  friend class TableGroups;

  template <class Node, class... Arguments>
  auto add(Arguments&&... arguments) const {
    using Out = typename Node::Element;
    using Result = Table<decltype(Out::key), typename decltype(Out::row)::value_type>;
    return Result(events_.handle(events_.template attach<Node>(std::forward<Arguments>(arguments)...)), rebuilds_);
  }

  Stream<Event> events_;
  detail::Rebuilds rebuilds_;
};

// The result of Table::by(). Each of its functions returns a table of KeyedTotal (totals.hpp), with a row for each group that
// has rows. value_of is a function of the row or a pointer to a member. If it gives a std::optional, empty values are skipped.
template <class K, class Row, class GroupOf>
class TableGroups {
 public:
  TableGroups(Table<K, Row> table, GroupOf group_of) : table_(std::move(table)), group_of_(std::move(group_of)) {}

  // Counts the rows of each group.
  auto count() const {
    return add<detail::RowCount>("count", [](const Row& /*row*/) { return std::monostate(); });
  }
  // Adds up numbers, decimals or durations exactly. The result has the same type as in aggregates.hpp.
  template <class ValueOf = detail::ElementItselfOrALambda>
  auto sum(ValueOf value_of = {}) const {
    return add<detail::ReversibleSum<Value<ValueOf>>>("sum", std::move(value_of));
  }
  // Computes the arithmetic mean of numbers or decimals, as a double.
  template <class ValueOf = detail::ElementItselfOrALambda>
  auto mean(ValueOf value_of = {}) const {
    return add<detail::ReversibleMean<Value<ValueOf>>>("mean", std::move(value_of));
  }

 private:
  template <class ValueOf>
  using Value = std::remove_cvref_t<std::invoke_result_t<const ValueOf&, const Row&>>;

  template <class Aggregate, class ValueOf>
  auto add(const char* kind, ValueOf value_of) const {
    using Node = detail::TableGroupsNode<K, Row, GroupOf, ValueOf, Aggregate>;
    return table_.template add<Node>(kind, group_of_, std::move(value_of));
  }

  Table<K, Row> table_;
  GroupOf group_of_;
};

// Implements Stream<T>::table().
template <class T>
struct detail::TableDoor {
  template <class Key>
  static auto open(const Stream<T>& stream, Key key, const TableOptions& options) {
    using Row = typename RowOfChange<T>::type;
    const std::size_t max_rows = options.max_rows.at_least(1, "table(): max_rows");
    const auto rebuild = std::make_shared<Rebuild>();
    auto& node = stream.template attach<BaseTableNode<T, Key>>(std::move(key), max_rows, rebuild);
    return Table<KeyOf<Key, Row>, Row>(stream.handle(node), {rebuild});
  }
};

}  // namespace penstock
