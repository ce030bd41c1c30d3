// Draws the shape of a graph with several sources, branches and joins, and the conditions under which it runs.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <random>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

namespace penstock::random_graphs {

// Each name is that of a member of DistributedStream.
inline constexpr std::array kPlainNodes = {"map",     "map",   "map",  "filter", "remove",
                                           "starmap", "pluck", "with", "buffer"};
inline constexpr std::array kNodesWithState = {"flatten",          "concat",           "accumulate",    "scan",
                                               "frequencies",      "keyed_accumulate", "keyed_process", "partition",
                                               "partition_unique", "sliding_window",   "unique",        "collect",
                                               "window",           "exchange",         "slice",         "take_until"};
inline constexpr std::array kEventTimeNodes = {"event_time", "event_time", "tumbling", "hopping",
                                               "session",    "by",         "total",    "timers"};
inline constexpr std::array kJoins = {"zip",        "combine_latest", "combine_latest", "zip_latest",
                                      "union_with", "merge",          "look_up"};
// These use the clock, but their results do not depend on it unless a join follows.
inline constexpr std::array kClockNodes = {"delay",       "rate_limit", "timed_window", "timed_window_unique",
                                           "map_batches", "throttle",   "debounce",     "latest"};

struct Step {
  std::string_view node;
  std::vector<std::size_t> inputs;  // streams, which are numbered from the sources on
  std::uint64_t n = 0;              // the node takes its arguments from this number
  bool is_on_workers = true;        // otherwise its inputs are gathered first
  bool throws = false;
  int pace = 0;  // 0: quick; 1: up to 200 µs; 2: rarely 3 ms
};

enum class Feed : std::uint8_t {
  kEmit,     // one thread emits into all sources
  kFile,     // the same, but then the first source reads a file
  kCrashes,  // one source with persist() feeds all of them, and the graph is destroyed several times
  kRuns,  // like kFile, but the first source gets runs of several partitions; each graph for a file is run this way too
};

struct Shape {
  Feed feed = Feed::kEmit;
  std::size_t sources = 1;
  std::size_t elements = 0;
  std::size_t max_in_flight = 0;
  bool has_loop = false;
  bool has_failures = false;
  bool has_dead_letters = false;  // otherwise failed elements are skipped
  bool loses_worker = false;
  bool has_clock_before_join = false;  // then the test only checks that the graph ends
  std::vector<Step> steps;

  bool has(std::string_view node) const { return std::ranges::find(steps, node, &Step::node) != steps.end(); }
  bool has_any(const auto& nodes) const {
    return std::ranges::any_of(nodes, [this](const char* node) { return has(node); });
  }
  // The streams that no step takes.
  std::vector<std::size_t> ends() const {
    std::vector<std::size_t> all;
    for (std::size_t stream = 0; stream < sources + steps.size(); ++stream) {
      const auto takes_it = [stream](const Step& step) { return std::ranges::count(step.inputs, stream) > 0; };
      if (std::ranges::none_of(steps, takes_it)) all.push_back(stream);
    }
    return all;
  }
};

class ShapeDrawer {
 public:
  explicit ShapeDrawer(unsigned seed) : random_(seed) {}

  Shape draw() && {
    shape_.feed = once_in(5) ? Feed::kFile : once_in(5) ? Feed::kCrashes : Feed::kEmit;
    shape_.sources = 1 + below(3);
    is_quick_ = shape_.feed == Feed::kFile || once_in(2);
    shape_.elements = shape_.feed == Feed::kFile ? 1500 : is_quick_ ? 400 : 100;
    shape_.max_in_flight = shape_.feed == Feed::kFile || once_in(2) ? 0 : 1 + below(once_in(2) ? 4 : 500);
    shape_.has_loop = once_in(2);
    shape_.has_failures = once_in(2);
    shape_.has_dead_letters = shape_.has_failures && shape_.feed != Feed::kCrashes && !once_in(4);
    shape_.loses_worker = once_in(12);
    shape_.has_clock_before_join = shape_.feed == Feed::kEmit && once_in(10);
    growth_.assign(shape_.sources, 1);
    for (std::size_t left = 2 + below(shape_.feed == Feed::kFile ? 5 : 11); left > 0; --left) add_any_step();
    for (const std::size_t end : shape_.ends()) {
      if (shape_.feed == Feed::kEmit && once_in(4)) add_clock_step(end);
    }
    return std::move(shape_);
  }

 private:
  std::size_t below(std::size_t limit) { return random_() % limit; }
  bool once_in(std::size_t times) { return below(times) == 0; }
  std::string_view one_of(const auto& nodes) { return nodes[below(nodes.size())]; }
  // Recent streams are likelier, so that graphs get deep.
  std::size_t any_stream() { return std::max(below(growth_.size()), below(growth_.size())); }

  void add_any_step() {
    const std::size_t kind = below(11);
    if (kind < 3) return add(one_of(kPlainNodes), {any_stream()});
    if (kind < 6) return add(one_of(kNodesWithState), {any_stream()});
    if (kind < 7 || (kind < 9 && shape_.feed == Feed::kFile)) return add(one_of(kEventTimeNodes), {any_stream()});
    if (kind < 8 && shape_.has_clock_before_join) return add_clock_step(any_stream());
    const std::string_view join = one_of(kJoins);
    std::vector<std::size_t> inputs{any_stream(), below(growth_.size())};
    if (once_in(2)) std::swap(inputs[0], inputs[1]);
    if (join != "look_up" && once_in(5)) inputs.push_back(any_stream());
    add(join, std::move(inputs));
  }

  // The element that debounce() keeps has a slot, so the next one needs another.
  void add_clock_step(std::size_t input) {
    const std::string_view node = one_of(kClockNodes);
    add(node == "debounce" && shape_.max_in_flight == 1 ? "delay" : node, {input});
    // Otherwise it would get default_loop(), which cannot meet the loop of a gather() in a join.
    if (!shape_.steps.empty() && !shape_.steps.back().is_on_workers) shape_.has_loop = true;
  }

  void add(std::string_view node, std::vector<std::size_t> inputs) {
    std::size_t growth = 0;
    for (const std::size_t input : inputs) growth += growth_[input];
    if (node == "flatten" || node == "concat") growth *= 3;
    if (growth > 12) return;
    growth_.push_back(growth);
    shape_.steps.push_back({.node = node,
                            .inputs = std::move(inputs),
                            .n = random_() % 1000,
                            .is_on_workers = !once_in(5),
                            .throws = shape_.has_failures && once_in(3),
                            .pace = is_quick_ ? 0 : static_cast<int>(below(3))});
  }

  std::mt19937_64 random_;
  Shape shape_;
  bool is_quick_ = false;
  std::vector<std::size_t> growth_;  // of each stream: about so many elements for one of a source
};

inline std::string text_of(const Shape& shape) {
  std::ostringstream text;
  text << std::array{"emit()", "a file", "crashes", "runs"}[static_cast<std::size_t>(shape.feed)] << ", "
       << shape.sources << " sources, " << shape.elements << " elements, max_in_flight " << shape.max_in_flight
       << (shape.has_loop ? ", a loop" : "") << (shape.has_dead_letters ? ", dead letters" : "")
       << (shape.loses_worker ? ", a lost worker" : "") << '\n';
  for (std::size_t i = 0; i < shape.steps.size(); ++i) {
    const Step& step = shape.steps[i];
    text << "  s" << shape.sources + i << " = " << step.node << " of";
    for (const std::size_t input : step.inputs) text << " s" << input;
    text << ", n " << step.n << ", pace " << step.pace << (step.is_on_workers ? "" : ", in the client")
         << (step.throws ? ", throws" : "") << '\n';
  }
  return text.str();
}

}  // namespace penstock::random_graphs
