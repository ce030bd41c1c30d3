// The elements that pass between the nodes of tables (table.hpp), and the base of the nodes that derive one table from another.
// runtime/changes/README.md explains the design.
#pragma once

#include <cstddef>
#include <exception>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/nodes/keyed.hpp"

namespace penstock::detail {

// A small number that stands for a key while the key has a row. The table() or the groups that a key comes from choose it. The
// nodes after them use it as an index, which is faster than a search for the key.
using RowNumber = std::size_t;

// Gives out the numbers of one table, and reuses those of deleted rows.
class RowNumbers {
 public:
  RowNumber take() {
    if (free_.empty()) return next_++;
    const RowNumber number = free_.back();
    free_.pop_back();
    return number;
  }
  void give_back(RowNumber number) { free_.push_back(number); }

 private:
  std::vector<RowNumber> free_;
  RowNumber next_ = 0;
};

// Returns the entry of a row, and adds empty entries up to it if necessary.
template <class Entry>
Entry& entry_of_row(std::vector<Entry>& entries, RowNumber number) {
  if (number >= entries.size()) entries.resize(number + 1);
  return entries[number];
}

// Says which row a key has from now on. Without a row, the key has none, and may not have had one before either.
template <class K, class Row>
struct RowEvent {
  K key = {};
  RowNumber number = 0;
  std::optional<Row> row = {};
};

// Says whether a table() has loaded rows that have not reached all nodes after it yet. Use it on the graph's loop.
struct Rebuild {
  bool is_pending = false;
};
// Has an entry for each table() from which a table is derived.
using Rebuilds = std::vector<std::shared_ptr<const Rebuild>>;

// Call it in saves() of a node with several inputs. The events in flight to it are then not saved, because the rebuild has them too.
void declare_rebuilt(SavedState& saved);

// Calls a user function for a row. If the row is at fault, drop() removes its earlier result before the error policy applies.
template <class Function, class Drop>
[[gnu::always_inline]] inline decltype(auto) call_or_drop(const Function& function, const Drop& drop) {
  try {
    return function();
  } catch (...) {
    if (is_fault_of_element(std::current_exception())) drop();
    throw;
  }
}

// The output of a node that makes rows. It reuses one event, so that the texts of a row keep their memory.
template <class K, class Row>
class RowOutput {
 public:
  // Passes on the row that fill(Row&) assigns.
  template <class Fill>
  void upsert(Outlet<RowEvent<K, Row>>& outlet, const K& key, RowNumber number, const Fill& fill, Delivery& delivery) {
    upsert_.key = key;
    upsert_.number = number;
    fill(*upsert_.row);
    outlet.push_down(std::as_const(upsert_), delivery);
  }
  void erase(Outlet<RowEvent<K, Row>>& outlet, const K& key, RowNumber number, Delivery& delivery) {
    deletion_.key = key;
    deletion_.number = number;
    outlet.push_down(std::as_const(deletion_), delivery);
  }

 private:
  RowEvent<K, Row> upsert_{K(), 0, Row()};
  RowEvent<K, Row> deletion_;
};

// The node of Table::filter(). It needs no state, because a key that has no row may be deleted.
template <class K, class Row, class Predicate>
class RowFilterNode : public Operator<RowFilterNode<K, Row, Predicate>, RowEvent<K, Row>, RowEvent<K, Row>> {
 public:
  RowFilterNode(NodeContext context, Predicate predicate)
      : RowFilterNode::Operator(std::move(context), Stateless{"filter"}), predicate_(std::move(predicate)) {}

  void receive(const RowEvent<K, Row>& event, Delivery& delivery) {
    const auto drop = [&] { this->push_down(RowEvent<K, Row>{event.key, event.number}, delivery); };
    if (event.row && !call_or_drop([&] { return predicate_(*event.row); }, drop)) return drop();
    this->push_down(event, delivery);
  }

 private:
  const Predicate predicate_;
};

// The node of Table::map(). Its function gets the key and the row.
template <class K, class Row, class Result, class Function>
class RowMapNode : public Operator<RowMapNode<K, Row, Result, Function>, RowEvent<K, Row>, RowEvent<K, Result>> {
 public:
  RowMapNode(NodeContext context, Function function)
      : RowMapNode::Operator(std::move(context), Stateless{"map"}), function_(std::move(function)) {}

  void receive(const RowEvent<K, Row>& event, Delivery& delivery) {
    const auto drop = [&] { this->push_down(RowEvent<K, Result>{event.key, event.number}, delivery); };
    if (!event.row) return drop();
    const auto result = [&] { return RowEvent<K, Result>{event.key, event.number, function_(event.key, *event.row)}; };
    this->push_down(call_or_drop(result, drop), delivery);
  }

 private:
  const Function function_;
};

}  // namespace penstock::detail
