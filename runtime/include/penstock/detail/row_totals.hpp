// Turns the counts of single nodes into one total for a graph, such as the number of rows written. A plain sum would
// count a row once for each branch that it takes. If a source feeds two sinks that have written 100 and 90 rows, the
// total is 100, not 190.
//
// The counts do not tell which rows they mean, so the total follows the branch with the largest count. The scheduler
// and the summary of run() share this header.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <unordered_map>
#include <utility>
#include <vector>

namespace penstock::detail {

// A copy of a graph's shape, sorted once so that several counts can be added up along it. It never changes after its
// construction, so any thread may use it.
class RowTotals {
 public:
  struct Node {
    std::uint64_t id = 0;
    bool has_read = false;   // rows enter the graph here, even if the node has an input
    bool is_window = false;  // its results are new rows
  };
  using Edge = std::pair<std::uint64_t, std::uint64_t>;
  using Counts = std::span<const std::uint64_t>;  // one count for each node, in the constructor's order

  // Ignores edges with unknown ids, and those that close a cycle.
  RowTotals(const std::vector<Node>& nodes, const std::vector<Edge>& edges) {
    std::unordered_map<std::uint64_t, std::size_t> indices;
    for (const Node& node : nodes) {
      indices.emplace(node.id, steps_.size());
      steps_.push_back({node});
    }
    for (const auto& [from, to] : edges) {
      if (!indices.contains(from) || !indices.contains(to)) continue;
      steps_[indices[from]].next.push_back(indices[to]);
      steps_[indices[to]].has_input = true;
      has_branches_ = has_branches_ || steps_[indices[from]].next.size() > 1;
    }
    // A cycle must be opened at the edge that leads back, so the search begins where the rows do.
    for (const bool at_source : {true, false}) {
      for (std::size_t i = 0; i < steps_.size(); ++i) {
        if (steps_[i].is_source() == at_source) sort_from(i);
      }
    }
  }

  // Adds up the counts from the sources up to and including their first window. So it counts only rows of the input.
  std::uint64_t of_input(Counts counts) const { return along_largest_branches(counts, false); }
  // Counts the rows as of_input() does, and also the results of each window.
  std::uint64_t with_results(Counts counts) const { return along_largest_branches(counts, true); }

  // Limits a total to `read`, the number of rows read, because branches that meet again can still count a row twice.
  // `may_add_rows` says that nodes may make more rows than they get. The limit then rises to the largest sum of a
  // single path.
  std::uint64_t limited(std::uint64_t total, Counts counts, std::uint64_t read, bool may_add_rows) const {
    if (!has_branches_) return total;
    if (may_add_rows) {
      for (const std::uint64_t path : largest_paths(counts, true)) read = std::max(read, path);
    }
    return std::min(total, read);
  }

 private:
  // A node with the indices of the nodes after it.
  struct Step {
    bool is_source() const { return node.has_read || !has_input; }

    Node node;
    std::vector<std::size_t> next = {};
    bool has_input = false;
    // The search of sort_from() has reached the node, and it has finished the node, respectively.
    bool is_seen = false;
    bool is_sorted = false;
  };

  // Sorts the nodes after this one, and removes the edges that close a cycle. The graph may come from another process,
  // so the search must not depend on the size of the stack.
  void sort_from(std::size_t first) {
    if (std::exchange(steps_[first].is_seen, true)) return;
    std::vector<std::pair<std::size_t, std::size_t>> path{{first, 0}};  // each node, and its edges that were followed
    while (!path.empty()) {
      const auto [index, followed] = path.back();
      Step& step = steps_[index];
      if (followed < step.next.size()) {
        ++path.back().second;
        if (!std::exchange(steps_[step.next[followed]].is_seen, true)) path.emplace_back(step.next[followed], 0);
        continue;
      }
      // All edges were followed. A next node that is not sorted yet is still on the path, so its edge closes a cycle.
      std::erase_if(step.next, [this](std::size_t next) { return !steps_[next].is_sorted; });
      step.is_sorted = true;
      last_first_.push_back(index);
      path.pop_back();
    }
  }

  static std::size_t largest_branch(const Step& step, Counts paths) {
    return std::ranges::max(step.next, {}, [paths](std::size_t next) { return paths[next]; });
  }

  // Returns the largest sum of a path that begins at each node.
  std::vector<std::uint64_t> largest_paths(Counts counts, bool through_windows) const {
    std::vector<std::uint64_t> paths(counts.begin(), counts.end());
    for (const std::size_t index : last_first_) {
      const Step& step = steps_[index];
      if (!step.next.empty() && (through_windows || !step.node.is_window))
        paths[index] += paths[largest_branch(step, paths)];
    }
    return paths;
  }

  // Follows the largest branch from each source, and adds the count of each node that it reaches once. It continues
  // after windows only with `has_results`.
  std::uint64_t along_largest_branches(Counts counts, bool has_results) const {
    const std::vector<std::uint64_t> paths = largest_paths(counts, false);
    std::vector<bool> is_reached(steps_.size());
    std::uint64_t total = 0;
    for (std::size_t i = last_first_.size(); i-- > 0;) {
      const std::size_t index = last_first_[i];
      const Step& step = steps_[index];
      const bool is_counted = is_reached[index] || step.is_source();
      if (is_counted) total += counts[index];
      // The results of a window are new rows, so they count even if the window is not on a largest branch.
      if (!step.next.empty() && (step.node.is_window ? has_results : is_counted))
        is_reached[largest_branch(step, paths)] = true;
    }
    return total;
  }

  std::vector<Step> steps_;
  std::vector<std::size_t> last_first_;  // each node comes before its inputs
  bool has_branches_ = false;
};

}  // namespace penstock::detail
