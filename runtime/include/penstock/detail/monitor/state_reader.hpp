// Implements states_of() (key_states.hpp), with which an application reads the state of a key while the graph runs. The
// caller knows only the types of the key and the state, but each kind of node keeps them in another container, its
// *table*. So a query locks the node, tries each kind of table for these types, and reads the one that fits.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "penstock/detail/calls/encoded_key.hpp"
#include "penstock/detail/codec/encoding.hpp"
#include "penstock/detail/nodes/encoded_states.hpp"
#include "penstock/detail/nodes/key_expiry.hpp"
#include "penstock/detail/nodes/latest_rows.hpp"
#include "penstock/detail/nodes/recent_keys.hpp"
#include "penstock/detail/nodes/running_state.hpp"
#include "penstock/detail/nodes/state_access.hpp"
#include "penstock/detail/stream_class.hpp"
#include "penstock/detail/time/key_slot.hpp"

namespace penstock::detail {

// Keeps a node alive and its table locked during one read. The constructor throws Error if the node has no states, and
// Unavailable if the node is a look_up() and a source of its table has failed.
class StateReading {
 public:
  explicit StateReading(const NodeHandle& handle);
  ~StateReading() { access_.unlock(); }
  StateReading(const StateReading&) = delete;
  StateReading& operator=(const StateReading&) = delete;

  const StateAccess& access() const { return access_; }
  // Returns false while a look_up() still waits for its table.
  bool is_loaded() const { return is_loaded_; }
  // Throws the Error that says that the node has other types than the query.
  [[noreturn]] void refuse_types() const;

 private:
  const NodePtr node_;
  StateAccess& access_;
  bool is_loaded_ = true;
};

// Visits the state of one key, or those of all keys.
template <class K, class State>
struct StateQuery {
  void run(const NodeHandle& handle) const {
    const StateReading reading(handle);
    if (read(reading.access())) return;
    if constexpr (std::is_same_v<K, std::string>) {
      if (read_copies<std::string_view>(reading.access()) || read_copies<const char*>(reading.access())) return;
    }
    reading.refuse_types();
  }

  // Reads a node whose key function returns this view of a text. Such a node stores its keys as CopiedText, while the
  // application asks with a std::string.
  template <class View>
  bool read_copies(const StateAccess& access) const {
    const CopiedText<View> key = only != nullptr ? *only : K();
    const auto show = [this](const CopiedText<View>& each, const State& state) { visit(each, state); };
    return StateQuery<CopiedText<View>, State>{show, only != nullptr ? &key : nullptr, wants_all}.read(access);
  }

  // Tries each kind of table in which a node may keep keys K with states State, and reads the one that the node has.
  // Each lambda finds the user's state in an entry of that table. Returns false if the node has other types.
  bool read(const StateAccess& access) const {
    if (const auto* const table = access.table_as<RecentKeys<K, RunningState<std::pair<K, State>>>>())
      return read(table->by_key(), [](const auto& entry) { return std::addressof(entry.value.peek().second); });
    if (const auto* const table = access.table_as<RecentKeys<K, State>>())
      return read(table->by_key(), [](const auto& entry) { return std::addressof(entry.value); });
    if (const auto* const table = access.table_as<RecentKeys<K, UsedState<State>>>())
      return read(table->by_key(), [](const auto& entry) { return std::addressof(entry.value.state); });
    if (const auto* const table = access.table_as<KeySlots<K, State>>())
      return read(*table, [](const auto& slot) { return std::addressof(slot.state); });
    if (const auto* const table = access.table_as<LatestRows<K, State>>()) {
      return read(table->by_key(),
                  [](const auto& entry) { return entry.choice.is_tombstone() ? nullptr : std::addressof(entry.row); });
    }
    if constexpr (is_self_contained<K>() && is_storable<State>()) {
      if (const auto* const table = access.table_as<EncodedStates>()) return read_encoded(*table);
    }
    return false;
  }

  // Reads a KeyedState. state_in(value) returns the address of the user's state, or null if the key counts as absent.
  template <class Rows, class StateIn>
  bool read(const Rows& rows, StateIn state_in) const {
    const auto show = [&](const auto& row) {
      if (const State* const state = state_in(*row)) visit(row.key(), *state);
    };
    if (only != nullptr) {
      if (const auto found = rows.find(checked_key(*only)); found != rows.end()) show(found->second);
    } else if (wants_all) {
      for (const auto& entry : rows) show(entry.second);
    }
    return true;
  }

  // Reads a node whose function runs on workers, and which therefore has its keys and states only as bytes.
  bool read_encoded(const EncodedStates& table) const {
    if (!table.has_types(stored_signature<K>(), stored_signature<State>())) return false;
    if (only != nullptr) {
      const std::string key = detail::encoded_key(*only);
      if (const std::string* const state = table.state_of(key)) visit(*only, decoded<State>(*state));
    } else if (wants_all) {
      table.each_state([this](const auto& key, const auto& state) { visit(decoded<K>(key), decoded<State>(state)); });
    }
    return true;
  }

  template <class T>
  static T decoded(const std::string& bytes) {
    T value = T();
    if (const std::string error = decode_error(bytes, value); !error.empty())
      throw Error("states_of(): a result of a worker cannot be decoded: " + error);
    return value;
  }

  absl::FunctionRef<void(const K&, const State&)> visit;
  const K* only = nullptr;  // if it is set, the query visits only this key
  bool wants_all = false;   // visits all keys; with neither member set, the query only checks the types
};

}  // namespace penstock::detail
