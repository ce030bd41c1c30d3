// Most nodes meet the snapshots only in saves(). A node with very many rows also needs them in between: to ask for an
// early snapshot, and to read rows back that it has evicted from memory. This file has the functions for that.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

namespace penstock::detail {

struct NodeState;

// The stream waits while a snapshot encodes the changed rows. So a table asks for an early snapshot when it has this
// many, and neither the pause nor the memory of a snapshot grows with the state.
inline constexpr std::size_t kMostUnsavedRows = std::size_t{1} << 20;

// Connects the tables of one node with the snapshots of its graph. All members are empty until persist() has succeeded.
// Use them on the node's thread.
struct StoreLink {
  // Begins a periodic snapshot before its time, unless one is open. It does not call the node before it returns.
  std::function<void()> hurry;
  // Returns the content of the node's page with this number, from the last committed snapshot. It blocks while another
  // snapshot is being written. Throws UnreadablePage.
  std::function<std::string(std::uint64_t page)> read_page;
  // This is valid for as long as the node exists.
  NodeState* state = nullptr;
};

}  // namespace penstock::detail
