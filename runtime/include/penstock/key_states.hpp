// states_of<Key, State>(stream): lets the application read the states of keyed_accumulate() and keyed_process(), or the table of look_up().
//
// A read sees the state between two elements. It may be newer than the last snapshot, and than the results that have reached a
// sink. With persist(), the saved states can be read as soon as that call has returned. They stay readable after the stream or its
// loop has ended. A read does not count as a use of its key.
//
// Nothing waits for input. So a table that is still loading has only its rows so far, keyed_process() in event time lacks the
// elements that wait for the watermark, and a node after scatter() lacks those in flight. There, a key of keyed_process() that is about
// to be forgotten may keep an older state until then. A shard has only its own keys.
//
// Parameters:
// - Key: the result type of the node's key function.
// - State: the type of its states, or of the rows of look_up().
// - stream: the stream that the node has returned, before gather() or any other node.
//
// Returns: a handle that can be copied, and that keeps the graph alive.
//
// Errors: throws Error if the node has no states, or other types. All calls throw DestroyedError after destroy() of the node, and
// Unavailable while the elements of look_up() would fail because of the source of its table.
//
// Thread safety: any thread may call all functions at any time, also inside a function of the graph. A read waits while the node's
// function runs or its states are saved, and the node waits for the read. So do not read while you hold a mutex that this function
// needs. Back-pressure delays no read. A node takes this lock only after the first states_of().
//
// Example:
//
//   const auto counts = orders.keyed_accumulate(&Order::symbol, [](int count, const Order&) { return count + 1; }, 0);
//   const auto by_symbol = penstock::states_of<std::string, int>(counts);
//   std::cout << by_symbol.get("ACME").value_or(0) << '\n';
#pragma once

#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

#include "penstock/detail/calls/kept_state.hpp"
#include "penstock/detail/monitor/state_reader.hpp"

namespace penstock {

// Reads the states of one node. Thread-safe.
template <class Key, class State>
class KeyStates {
 public:
  // The same as states_of().
  explicit KeyStates(NodeHandle stream) : node_(std::move(stream)) {
    Query{.visit = [](const Key&, const State&) {}}.run(node_);
  }

  // Returns false while the elements of look_up() would wait for its table. A key may then be missing or out of date.
  bool is_loaded() const { return detail::StateReading(node_).is_loaded(); }

  // Returns a copy of the key's state, or nothing if it has none.
  std::optional<State> get(const Key& key) const {
    return get(key, [](const State& state) -> const State& { return state; });
  }
  // Returns a std::optional with part(state), without a copy of the state. The node waits for `part`, which must not use a stream.
  template <class Part>
  auto get(const Key& key, const Part& part) const {
    std::optional<detail::Owning<std::invoke_result_t<const Part&, const State&>>> result;
    const auto take = [&](const Key&, const State& state) { result.emplace(detail::owning_result(part, state)); };
    Query{.visit = take, .only = std::addressof(key)}.run(node_);
    return result;
  }

  // Returns all keys, in no particular order.
  std::vector<Key> keys() const {
    std::vector<Key> result;
    const auto take = [&](const Key& key, const State&) { result.push_back(key); };
    Query{.visit = take, .wants_all = true}.run(node_);
    return result;
  }
  // Returns all keys with their states of one moment, in no particular order.
  std::vector<std::pair<Key, State>> all() const {
    std::vector<std::pair<Key, State>> result;
    const auto take = [&](const Key& key, const State& state) { result.emplace_back(key, state); };
    Query{.visit = take, .wants_all = true}.run(node_);
    return result;
  }

 private:
  using Query = detail::StateQuery<Key, State>;

  NodeHandle node_;
};

// Returns a handle that reads the states of this node from any thread.
template <class Key = void, class State = void>
auto states_of(const NodeHandle& stream) {
  static_assert(!std::is_void_v<State>,
                "states_of() needs the types of the key and the state, as in states_of<std::string, int>(counts)");
  if constexpr (!std::is_void_v<State>) return KeyStates<detail::Owning<Key>, detail::KeptState<State>>(stream);
}

}  // namespace penstock
