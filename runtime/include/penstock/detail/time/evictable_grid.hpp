// Lets PaneEviction, which knows no types of keys and windows, move the panes of a GridNode (grid_node.hpp).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "penstock/detail/time/grid_pane.hpp"
#include "penstock/detail/time/pane_eviction.hpp"

namespace penstock::detail {

// Writes the windows of a node's panes, and reads them back. It is a friend of that node.
template <class Node, class K, class Window>
class EvictableGrid final : public EvictablePanes {
 public:
  explicit EvictableGrid(Node& node) : node_(node) {}

  PaneBase* pane_from(std::int64_t number) const override { return node_.panes_.from(number); }
  // A saved window has no token, and would lose the mark that it was emitted.
  [[gnu::cold]] std::optional<std::size_t> evictable_windows(const PaneBase& base) const override {
    const auto& pane = static_cast<const Pane&>(base);
    if (pane.is_emitted) return std::nullopt;
    for (const auto& window : pane.rows) {
      if (window.second->token) return std::nullopt;
    }
    return pane.rows.size();
  }
  [[gnu::cold]] void write_panes(Grid::Numbers numbers, SavedState& saved) override {
    const auto windows = node_.saved_windows(saved);
    for (Pane* pane = node_.panes_.from(numbers.first); pane != nullptr && pane->number <= numbers.last;
         pane = node_.panes_.after(pane)) {
      for (const auto& window : pane->rows) {
        node_.panes_.write_place(saved, windows.keys, window.second);
        windows.write_whole(*window.second);
      }
    }
  }
  [[gnu::cold]] bool read_window(SavedState& saved) override {
    const auto windows = node_.saved_windows(saved);
    return node_.panes_.read_evicted(
        saved, windows.keys, [&] { return windows.read(); },
        [&](std::int64_t number) -> Pane& { return node_.loaded_pane(saved, number); },
        [&](Pane& pane, const K& key, Window&& window) {
          // The watermark may have passed the pane just now, but its results are still to come.
          pane.is_emitted = false;
          node_.open(pane, key, std::move(window));
        });
  }
  void erase_pane(PaneBase& pane) override { node_.drop(static_cast<Pane&>(pane)); }
  void take_all_slices(FailedWindows& failures) override { node_.take_all_slices(failures); }

 private:
  using Pane = GridPane<K, Window>;

  Node& node_;
};

}  // namespace penstock::detail
