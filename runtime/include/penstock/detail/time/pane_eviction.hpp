// With any_order, no window closes before the input ends, so a daily job keeps the windows of all its years. In a graph
// with persist(), they need not all be in memory. PaneEviction moves the panes that were unused for the longest time
// into the saved state, and brings them back when an element or the output needs them. grid_node.hpp explains panes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "penstock/detail/owned.hpp"
#include "penstock/detail/state/paned_state.hpp"
#include "penstock/detail/time/grid.hpp"

namespace penstock::detail {

// The functions of a window node that PaneEviction needs, which are those that depend on the types of its windows.
class EvictablePanes {
 public:
  // Returns the first pane in memory whose number is not below this one, or null.
  virtual PaneBase* pane_from(std::int64_t number) const = 0;
  // Returns the number of the pane's windows, or no value if the pane must stay in memory.
  virtual std::optional<std::size_t> evictable_windows(const PaneBase& pane) const = 0;
  // Writes the windows of all panes in this range, each as a snapshot would.
  virtual void write_panes(Grid::Numbers numbers, SavedState& saved) = 0;
  // Reads one such window into its pane. Returns false if that has the key already.
  virtual bool read_window(SavedState& saved) = 0;
  virtual void erase_pane(PaneBase& pane) = 0;
  // Merges all slices into their windows, and forgets all pointers to panes.
  virtual void take_all_slices(FailedWindows& failures) = 0;

 protected:
  ~EvictablePanes() = default;
};

// Decides which panes of one node are in memory. Each pane is either in memory or evicted as a whole, and no pane in
// memory has a number within the range of an evicted segment. So the node calls load() before it creates a pane.
//
// The node keeps a *budget* of windows in memory. That starts small, and grows up to max_windows if elements often need
// panes that were just evicted. Use the class on the node's thread.
class PaneEviction {
 public:
  PaneEviction(NodeBase& node, EvictablePanes& panes, const Grid& grid);
  ~PaneEviction();

  // Call it directly after saves() of the panes. Without `may_evict`, a load brings all panes back.
  void saves(SavedState& saved, bool may_evict);

  // Returns a text that explains why the windows have not fitted, for the end of a message.
  const char* advice() const;
  // Returns the number of evicted windows.
  std::size_t windows() const { return windows_; }
  // Returns the number of the first evicted pane. Requires windows() > 0.
  std::int64_t first_pane() const { return evicted_.first; }
  // Returns whether a node with so many open windows can open another one without asking is_due().
  bool has_room(std::size_t open) const { return open < threshold_; }
  // Returns false if an element for these panes needs neither load() nor is_due().
  bool concerns(Grid::Numbers panes, std::size_t open) const {
    return !has_room(open + static_cast<std::size_t>(panes.last - panes.first)) || may_have(panes);
  }
  // Returns false if none of these panes is evicted.
  bool may_have(Grid::Numbers panes) const {
    return windows_ > 0 && panes.first <= evicted_.last && panes.last >= evicted_.first;
  }
  void note_use(PaneBase& pane) { pane.last_use = ++uses_; }

  // Brings those of these panes back that are evicted. Throws Unavailable if the state cannot be read.
  void load(Grid::Numbers panes);
  // Brings the first evicted pane back, whose results are due. If that fails, it reports an outage of the node, and
  // returns false.
  bool load_first(Delivery& delivery);
  // Returns whether the last load_first() has failed. No snapshot is taken then, because it would have the watermark
  // but not the results.
  bool is_stuck() const { return is_stuck_; }
  // Returns whether panes must be evicted before an element can open a window in each of the `needed` panes.
  bool is_due(Grid::Numbers needed, std::size_t open);
  // Evicts panes, but none of the `needed` ones. Throws Unavailable if a window cannot be encoded.
  void evict(Grid::Numbers needed, std::size_t open, FailedWindows& failures);

 private:
  struct Details;

  void take(std::int64_t first);
  void postpone(std::size_t open);
  void update_range();

  NodeBase& node_;
  EvictablePanes& panes_;
  const Grid& grid_;
  Owned<Details> details_;  // It is null in a graph without persist().
  std::size_t threshold_ = SIZE_MAX;
  std::size_t windows_ = 0;
  Grid::Numbers evicted_{0, -1};  // All evicted panes are in this range.
  std::uint64_t uses_ = 0;
  bool is_stuck_ = false;
};

}  // namespace penstock::detail
