// Builds the graph of a Shape with or without scatter(). One generic function adds each node to both kinds of stream.
#pragma once

#include <unistd.h>

#include <chrono>
#include <csignal>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <optional>
#include <penstock/event_time.hpp>
#include <penstock/penstock.hpp>
#include <set>
#include <stdexcept>
#include <string>
#include <thread>
#include <variant>
#include <vector>

#include "tests/client/random_graphs/shape.hpp"

namespace penstock::random_graphs {

using namespace std::chrono_literals;
using Number = std::uint64_t;

struct Item {
  Number millis = 0;
  Number value = 0;

  bool operator==(const Item&) const = default;
};

// The function of a step. Its result depends on the order of its arguments, so that a wrong order shows at the end.
struct Work {
  Number n = 0;
  bool throws = false;
  int pace = 0;
  int client = 0;      // the id of its process
  std::string folder;  // where the workers leave and take notes

  bool is_on_worker() const { return ::getpid() != client; }
  void note(const char* way) const {
    if (is_on_worker() && !std::filesystem::exists(folder + "/" + way)) std::ofstream(folder + "/" + way).close();
  }

  Item of(const Item& a, const Item& b = {}) const {
    const Number value = ((a.value * 31 + b.value + n) * 0x9E3779B97F4A7C15U) >> 32U;
    if (pace > 0 && is_on_worker())
      std::this_thread::sleep_for(1us * (pace == 1 ? value % 200 : value % 29 == 0 ? 3000 : 0));
    if (value % 37 == 0 && is_on_worker() && std::filesystem::remove(folder + "/kill"))
      static_cast<void>(std::raise(SIGKILL));
    if (throws && value % 23 == 0) throw std::runtime_error("failure " + std::to_string(value));
    return {std::max(a.millis, b.millis), value};
  }
};

inline Item of_one(const Item& item, const Work& work) { return work.of(item); }
inline Item of_two(const Item& a, const Item& b, const Work& work) { return work.of(a, b); }
inline Item of_three(const Item& a, const Item& b, const Item& c, const Work& work) {
  return work.of(a, {std::max(b.millis, c.millis), b.value * 7 + c.value});
}
inline Item of_all(const std::vector<Item>& all, const Work& work) {
  Item sum;
  for (const Item& item : all) sum = {std::max(sum.millis, item.millis), sum.value * 31 + item.value};
  return work.of(sum);
}
inline std::vector<Item> of_batch(const std::vector<Item>& batch, const Work& work) {
  if (batch.size() > 1) work.note("batches");
  std::vector<Item> results;
  results.reserve(batch.size());
  for (const Item& item : batch) results.push_back(work.of(item));
  return results;
}
inline Item of_look_up(const std::pair<Item, std::optional<Item>>& pair, const Work& work) {
  return work.of(pair.first, {0, pair.second ? pair.second->value : 1});
}
inline bool is_kept(const Item& item, const Work& work) { return work.of(item).value % (2 + work.n % 5) != 0; }
inline std::pair<Item, Item> twice(const Item& item) { return {item, {0, 1}}; }
// Rarely, there are enough items for a run.
inline std::vector<Item> spread(const Item& item) {
  std::vector<Item> items(item.value % 13 == 0 ? 18 : item.value % 4, item);
  for (std::size_t i = 0; i < items.size(); ++i) items[i].value += i;
  return items;
}
inline Number key_of(const Item& item) { return item.value % 7; }
inline Number wide_key_of(const Item& item) { return item.value % 97; }
inline Number small_value_of(const Item& item) { return item.value % 1000; }
inline EventTime time_of(const Item& item) { return EventTime(std::chrono::milliseconds(item.millis)); }
inline Item of_window(const KeyedWindowResult<Number, Number>& window) {
  return {static_cast<Number>(window.end.time_since_epoch() / 1ms), window.value * 7 + window.key};
}
inline Item of_number(Number value) { return {0, value}; }

class Builder {
 public:
  // Without a client, the graph is local. Each node that can fail gets the policy.
  Builder(const Shape& shape, const std::vector<Stream<Item>>& sources, const Client* client, ErrorPolicy policy,
          std::string folder)
      : shape_(shape), client_(client), policy_(std::move(policy)), folder_(std::move(folder)) {
    for (const Stream<Item>& source : sources) streams_.push_back({.local = source});
    for (const Step& step : shape.steps) add(step);
  }

  Stream<Item> gathered(std::size_t stream) {
    Built& built = streams_[stream];
    if (!built.local) built.local = checked(built.remote->gather());
    return *built.local;
  }
  // The names of the nodes that were added to distributed streams.
  const std::set<std::string>& nodes_on_workers() const { return nodes_on_workers_; }
  // Null if the stream has not been scattered.
  const DistributedStream<Item>* scattered_if_any(std::size_t stream) const {
    return streams_[stream].remote ? &*streams_[stream].remote : nullptr;
  }

 private:
  struct Built {
    std::optional<Stream<Item>> local = {};
    std::optional<DistributedStream<Item>> remote = {};
    bool has_times = false;
  };

  // A stream is usually scattered once, but sometimes once for each branch.
  DistributedStream<Item> scattered(std::size_t stream) {
    Built& built = streams_[stream];
    if (!built.remote || (built.local && step_->n % 5 == 0))
      built.remote = built.local->scatter(*client_, {.max_in_flight = shape_.max_in_flight});
    return *built.remote;
  }

  void add(const Step& step) {
    step_ = &step;
    names_ = 0;
    work_ = {step.n, step.throws, step.pace, ::getpid(), folder_};
    has_times_ = std::ranges::all_of(step.inputs, [this](std::size_t input) { return streams_[input].has_times; });
    Built built;
    if (client_ != nullptr && step.is_on_workers) {
      nodes_on_workers_.emplace(step.node);
      built.remote = add_node([this](std::size_t i) { return scattered(step_->inputs[i]); });
    } else {
      built.local = add_node([this](std::size_t i) { return gathered(step_->inputs[i]); });
    }
    built.has_times = has_times_;
    streams_.push_back(std::move(built));
  }

  // A local node reports its own errors. On workers, gather() reports those of all nodes before it.
  template <class S>
  S checked(const S& stream) const {
    if constexpr (!detail::kDistributed<S>) static_cast<const Stream<typename S::Element>&>(stream).on_error(policy_);
    return stream;
  }
  template <class S>
  S named(const S& stream) {
    return stream.named("s" + std::to_string(streams_.size()) + "." + std::to_string(++names_));
  }
  template <class S>
  auto joined(const S& tuples) {
    if constexpr (std::tuple_size_v<typename S::Element> == 2) {
      return checked(named(tuples).starmap(of_two, work_));
    } else {
      return checked(named(tuples).starmap(of_three, work_));
    }
  }
  template <class S>
  auto summed(const S& vectors) {
    return checked(named(vectors).map(of_all, work_));
  }

  template <class Input, class S = std::invoke_result_t<Input, std::size_t>>
  S add_node(const Input& input) {
    const S s = input(0);
    if (step_->inputs.size() == 3) return add_join(s, input(1), input(2));
    if (step_->inputs.size() == 2) return add_join(s, input(1));
    const auto is_among = [this](const auto& nodes) { return std::ranges::count(nodes, step_->node) > 0; };
    if (is_among(kPlainNodes)) return add_plain(s);
    if (is_among(kNodesWithState)) return add_with_state(s);
    return is_among(kEventTimeNodes) ? add_in_event_time(s) : add_with_clock(s);
  }

  template <class S, class... Others>
  S add_join(const S& a, const S& b, const Others&... more) {
    const std::string_view node = step_->node;
    constexpr ZipOptions kAnyLead{.maxsize = 1'000'000};
    if (node == "zip") return joined(penstock::zip(a, b, more..., kAnyLead));
    if (node == "zip_latest") return joined(a.zip_latest(b, more..., kAnyLead));
    if (node == "union_with") return named(a.union_with(b, more...));
    if (node == "merge") return named(a.merge(b, more...));
    if (node == "combine_latest") {
      const auto emit_on = step_->n % 3 == 2 ? std::vector<std::size_t>() : std::vector{step_->n % 3};
      return joined(a.combine_latest(b, more..., CombineLatestOptions{.emit_on = emit_on}));
    }
    // Only the policy of the table's own gather() applies to the functions of the table.
    const auto pairs = shape_.has_failures ? a.look_up(gathered(step_->inputs[1])).by(key_of, key_of)
                                           : a.look_up(b).by(key_of, key_of);
    return checked(named(pairs).map(of_look_up, work_));
  }

  template <class S>
  S add_plain(const S& s) {
    const std::string_view node = step_->node;
    if (node == "filter") return checked(s.filter(is_kept, work_));
    if (node == "remove") return checked(s.remove(is_kept, work_));
    if (node == "starmap") return checked(s.map(twice).starmap(of_two, work_));
    if (node == "pluck") return s.map(twice).template pluck<0>();
    const S mapped = checked(s.map(of_one, work_));
    if constexpr (detail::kDistributed<S>) {
      if (node == "buffer" && shape_.feed != Feed::kFile) return mapped.buffer(2 + step_->n % 200);
      if (node == "with") return step_->n % 2 == 0 ? mapped.with({.retries = 1}) : mapped.with({.batch = step_->n % 8});
    }
    return mapped;
  }

  template <class S>
  S add_with_state(const S& s) {
    const std::string_view node = step_->node;
    const Number n = step_->n;
    if (node == "flatten") return s.map(spread).flatten();
    if (node == "concat") return s.map(spread).concat();
    if (node == "accumulate") return checked(named(s.accumulate(of_two, Item(), work_)));
    if (node == "scan") return checked(named(s.scan(of_two, Item(), work_)));
    if (node == "frequencies") {
      has_times_ = false;
      return named(s.map(key_of).frequencies()).map([](const Frequencies<Number>& counts) {
        Number sum = 0;
        for (const auto& [key, count] : counts) sum += (key + 1) * (key + 1) * count;
        return of_number(sum);
      });
    }
    if (node == "keyed_accumulate") {
      const KeyOptions options{.max_keys = n % 3 == 0 ? 4 : 100};
      return checked(named(s.keyed_accumulate(key_of, of_two, Item(), options, work_))).template pluck<1>();
    }
    if (node == "keyed_process") {
      const auto process = [](std::pair<Item, Work>& state, const Item& item) {
        state.second.note("keyed calls");
        return state.first = state.second.of(state.first, item);
      };
      // A saved state has the process id of the run that has made it, which is always this one.
      return checked(named(s.keyed_process(key_of, std::pair(Item(), work_), process)));
    }
    if (node == "partition") return summed(n % 2 == 0 ? s.partition(2 + n % 5) : s.partition(2 + n % 3, key_of));
    if (node == "partition_unique") return summed(s.partition_unique(2 + n % 3, key_of));
    if (node == "sliding_window") return summed(s.sliding_window(2 + n % 3, n % 2 == 0));
    if (node == "unique") return named(s.unique(wide_key_of, {.maxsize = 1 + n % 50}));
    if (node == "collect") return summed(s.collect());
    if (node == "exchange") return named(s.exchange(key_of));
    if (node == "slice")
      return named(s.slice(n % 5, n % 3 == 0 ? std::optional<Size>(20 + n / 5) : std::nullopt, 1 + n % 2));
    if (node == "take_until") return named(s.take_until([](const Item& item) { return item.value % 211 == 0; }));
    return add_window(s);
  }

  // The policy of a later gather() does not apply to the functions before window().
  template <class S>
  S add_window(const S& s) {
    const auto sums = [this](const auto& input) {
      return named(input.window(2 + step_->n % 4).sum(small_value_of)).map(of_number);
    };
    if constexpr (detail::kDistributed<S>) {
      if (shape_.has_failures) return sums(gathered(step_->inputs[0])).scatter(*client_);
    }
    return sums(s);
  }

  template <class S>
  S add_in_event_time(const S& input) {
    const std::string_view node = step_->node;
    const Number n = step_->n;
    if (node == "by" || node == "total") has_times_ = false;
    if (node == "total") return named(input.total().sum(small_value_of)).map(of_number);
    if (node == "by") {
      return named(input.by(key_of).sum(small_value_of)).map([](const auto& total) {
        const auto& [key, sum] = total;
        return of_number(sum * 7 + key);
      });
    }
    const bool had_times = std::exchange(has_times_, true);
    const S s = had_times ? input : named(input.event_time(time_of, {.max_delay = 1ms * (n % 4)}));
    if (node == "event_time") return s;
    if (node == "hopping") return named(s.hopping(40ms, 20ms).by(key_of).sum(small_value_of)).map(of_window);
    if (node == "session") return named(s.session(6ms).by(key_of).sum(small_value_of)).map(of_window);
    if (node == "timers") {
      const auto on_element = [](Item& state, const Item& item, auto& context) {
        state = {item.millis, state.value * 31 % 1'000'003 + item.value};
        context.wake_at(context.time() + 5ms);
        if (item.value % 3 == 0) context.emit(state);
      };
      const auto on_timer = [](Item& state, auto& context) { context.emit(Item{state.millis + 5, state.value + 1}); };
      return named(s.template keyed_process<Item>(key_of, Item(), on_element, on_timer));
    }
    const auto windows = named(s.tumbling(1ms * (10 + n % 100)).by(key_of).sum(small_value_of));
    if (n % 3 != 0) return windows.map(of_window);
    has_times_ = false;
    return named(windows.late().union_with(windows.map(of_window)));
  }

  template <class S>
  S add_with_clock(const S& s) {
    const std::string_view node = step_->node;
    if (node == "delay") return s.delay(1ms * (step_->n % 2));
    if (node == "rate_limit") return s.rate_limit(1us);
    if (node == "timed_window") return s.timed_window(1ms, {.emit_empty = false}).flatten();
    if (node == "timed_window_unique")
      return s.unique(wide_key_of).timed_window_unique(1ms, wide_key_of, {.emit_empty = false}).flatten();
    if (node == "map_batches")
      return checked(s.map_batches(of_batch, {.size = 2 + step_->n % 9, .timeout = 1ms}, work_));
    if (node == "throttle") return s.throttle(1h);
    return node == "latest" ? s.latest().debounce(1h) : s.debounce(1h);
  }

  const Shape& shape_;
  const Client* const client_;
  const ErrorPolicy policy_;
  const std::string folder_;
  std::vector<Built> streams_;
  std::set<std::string> nodes_on_workers_;

  // These describe the step that is being added.
  const Step* step_ = nullptr;
  Work work_;
  int names_ = 0;
  bool has_times_ = false;
};

}  // namespace penstock::random_graphs
