// Every node that a snapshot must cover, as a step from events to events. The sample file of format 1 has the states of
// these steps. So add new steps at the end, and do not change what the others save.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

#include "examples/run_lengths.hpp"
#include "penstock/event_time.hpp"
#include "penstock/own_node.hpp"
#include "tests/runtime/persist/support.hpp"

namespace penstock::persist_tests {

struct Event {
  std::int64_t time = 0;  // in milliseconds
  std::int64_t value = 0;
};
using Events = Stream<Event>;

inline std::int64_t key_of(const Event& event) { return event.value % 5; }
inline EventTime time_of(const Event& event) { return EventTime(std::chrono::milliseconds(event.time)); }
inline std::string line_of(const Event& event) {
  return std::to_string(event.time) + " " + std::to_string(event.value);
}
// Depends on the order, and on every part.
inline Event mixed(const Event& a, const Event& b) { return {b.time, (a.value * 31 + b.value + a.time % 7) % 100'003}; }
inline Event mixed_all(const std::vector<Event>& all) {
  Event result;
  for (const Event& each : all) result = mixed(result, each);
  return result;
}
inline Event of_pair(const std::pair<std::int64_t, Event>& keyed) { return keyed.second; }
inline Event of_tuple(const std::tuple<Event, Event>& both) { return mixed(std::get<0>(both), std::get<1>(both)); }
inline Event of_number(const double& number) { return {0, static_cast<std::int64_t>(number * 16)}; }
inline Event of_result(const KeyedWindowResult<std::int64_t, std::int64_t>& window) {
  return {window.end.time_since_epoch() / 1ms,
          window.value * 10 + window.key + static_cast<std::int64_t>(window.revision)};
}
using Mix = Event (*)(const Event&, const Event&);

// How an output must agree with that of an undisturbed run.
enum class Agreement : std::uint8_t {
  kExact,
  kAnyOrder,
  kLastLine,
  kSameTable,  // A line "KEY VALUE" is an upsert, and a line "KEY" a deletion.
};

// The steps of one graph share it.
struct Workbench {
  std::string name() { return "node " + std::to_string(++names); }
  // A time that differs from all others, so that no two timers are due together.
  Duration pause(int milliseconds) {
    return std::chrono::milliseconds(milliseconds) + std::chrono::nanoseconds(997 * ++pauses);
  }
  void write(const Stream<std::string>& lines, Agreement agreement) {
    const std::string path = prefix + std::to_string(outputs.size());
    outputs.emplace_back(path, agreement);
    lines.sink_to_textfile(path, {.truncate = names % 2 == 0, .buffer_bytes = names % 3 * 20}).named(name());
  }
  void write(const Events& events, Agreement agreement) { write(events.map(line_of), agreement); }

  VirtualLoop& loop;
  std::string prefix;
  std::multiset<std::string>& sent;
  std::vector<std::pair<std::string, Agreement>> outputs = {};
  int names = 0;
  int pauses = 0;
  int unique_windows = 0;
};

class EveryThird : public Operator<EveryThird, Event, Event> {
 public:
  explicit EveryThird(const NodeContext& context) : Operator(context, "every_third") {}
  void receive(const Event& event, Delivery& delivery) {
    if (++count_ % 3 == 0) push_down(mixed(last_, event), delivery);
    last_ = event;
  }
  void saves(SavedState& saved) override { saved.keep(count_, last_); }

 private:
  std::int32_t count_ = 0;
  Event last_;
};

// Its elements arrive in another order, and some fail.
class SlowServer : public SendingSink<SlowServer, Event> {
 public:
  SlowServer(const NodeContext& context, std::multiset<std::string>* arrived)
      : SendingSink(context, "slow_server", 4), arrived_(arrived) {}
  void send(const Event& event, Sent sent) {
    loop()->call_at(
        loop()->now() + std::chrono::milliseconds(1 + event.value % 23),
        [event, arrived = arrived_, sent = std::move(sent)]() mutable {
          if (event.value % 3 != 0) arrived->insert(line_of(event));
          sent(event.value % 3 != 0 ? nullptr : std::make_exception_ptr(Error("refused " + line_of(event))));
        });
  }

 private:
  std::multiset<std::string>* arrived_;
};

inline asio::awaitable<Event> after_a_while(const Event& event) {
  const Event copy = event;
  co_await detail::wait_for(Loop::current()->shared_from_this(), std::chrono::milliseconds(1 + copy.value % 19));
  co_return copy;
}
inline Event unless_seventh(const Event& event) {
  if (event.value % 7 == 0) throw std::runtime_error("bad " + line_of(event));
  return event;
}
inline Event next_value(const Event& event) { return {event.time, event.value + 1}; }
inline std::string message_of(const Failure& failure) { return failure.message(); }
// Otherwise a later slice() stops the sources, and the timing decides how many more elements fail.
inline Events read_to_the_end(const Events& events) {
  events.sink([](const Event& /*event*/) {});
  return events;
}
inline Events slowly(const Events& in, Workbench& bench) { return in.buffer(6).rate_limit(bench.pause(12)); }
inline Events with_times(const Events& in, int max_delay = 15) {
  return in.event_time(time_of, {.max_delay = std::chrono::milliseconds(max_delay)});
}
template <class Windows>
Events summed(const Windows& windows, Workbench& bench) {
  auto results = windows.by(key_of).sum(&Event::value).named(bench.name());
  bench.write(results.late(), Agreement::kExact);
  return results.map(of_result);
}
inline Events mixed_by_key(const Events& in, const KeyedProcessOptions& options) {
  const auto mix = [](Event& state, const Event& event, auto& context) {
    if (event.value % 7 == 0) context.forget();
    return state = mixed(state, event);
  };
  return in.keyed_process(key_of, Event(), mix, options);
}

struct Step {
  static constexpr unsigned kQueues = 1;    // a cut waits in it
  static constexpr unsigned kClock = 2;     // its results depend on the times of arrival
  static constexpr unsigned kAnyOrder = 4;  // its input may be in any order
  static constexpr unsigned kMixes = 8;     // its output is in any order
  static constexpr unsigned kJoins = 16;    // it uses the second stream

  const char* name;
  unsigned traits;
  Events (*add)(const Events& in, const Events& other, Workbench& bench);
};

// clang-format off
#define STEP(name, traits) {name, traits, []([[maybe_unused]] const Events& in, [[maybe_unused]] const Events& other, [[maybe_unused]] Workbench& b) -> Events
inline const std::vector<Step> kSteps = {
  STEP("filter", Step::kAnyOrder) { return in.filter([](const Event& e) { return e.value % 4 != 0; }); }},
  STEP("accumulate", 0) { return in.accumulate(Mix(mixed)).named(b.name()); }},
  STEP("accumulate with output", 0) {
    return in.accumulate([](const Event& s, const Event& e) { return std::pair(e, mixed(s, e)); }, Event(), returns_state).named(b.name()); }},
  STEP("frequencies", 0) {
    return in.map(key_of).frequencies().named(b.name()).map([](const Frequencies<std::int64_t>& counts) {
      Event sum;
      for (const auto& [key, count] : counts) sum.value += (key + 1) * static_cast<std::int64_t>(count);
      return sum; }); }},
  STEP("unique", 0) { return in.unique([](const Event& e) { return e.value % 11; }, {.maxsize = 6}).named(b.name()); }},
  STEP("slice", 0) { return in.slice(3, 40, 2).named(b.name()); }},
  STEP("partition", 0) { return in.partition(7).named(b.name()).map(mixed_all); }},
  STEP("partition by key", 0) { return in.partition(4, key_of, {.max_keys = 3}).named(b.name()).map(mixed_all); }},
  STEP("partition_unique", 0) { return in.partition_unique(4, key_of, Keep::kLast).named(b.name()).map(mixed_all); }},
  STEP("sliding_window", 0) { return in.sliding_window(4).named(b.name()).map(mixed_all); }},
  STEP("window", 0) { return in.window(5).mean(&Event::value).named(b.name()).map(of_number); }},
  STEP("window by key", 0) {
    return in.window(3).by(key_of, {.max_keys = 4}).quantile(0.25, &Event::value).named(b.name()).pluck<1>().map(of_number); }},
  STEP("collect", 0) { return in.collect().named(b.name()).map(mixed_all); }},
  STEP("keyed_accumulate", 0) { return in.keyed_accumulate(key_of, Mix(mixed), Event(), {.max_keys = 4}).named(b.name()).map(of_pair); }},
  STEP("keyed_accumulate with state", 0) {
    return in.keyed_accumulate(key_of, Mix(mixed), Event(), with_state).named(b.name()).map([](const auto& out) { return out.second.first; }); }},
  STEP("custom node", 0) { return in.handle(in.attach<EveryThird>()).named(b.name()); }},
  STEP("zip", Step::kJoins) { return in.delay(b.pause(25)).named(b.name()).zip(other, ZipOptions{.maxsize = 1000}).named(b.name()).map(of_tuple); }},
  STEP("delay", Step::kAnyOrder) { return in.delay(b.pause(35)).named(b.name()); }},
  STEP("throttle", Step::kClock) { return in.throttle(b.pause(30)).named(b.name()); }},
  STEP("debounce", Step::kClock) { return in.debounce(b.pause(12)).named(b.name()); }},
  STEP("timed_window", Step::kClock) { return in.timed_window(b.pause(45), {.emit_empty = false}).named(b.name()).map(mixed_all); }},
  STEP("timed_window_unique", Step::kClock) { return in.timed_window_unique(50ms + 211ns * b.unique_windows++, key_of).named(b.name()).map(mixed_all); }},
  STEP("partition with a timeout", Step::kClock) { return in.partition(5, {.timeout = b.pause(33)}).named(b.name()).map(mixed_all); }},
  STEP("partition by key with a timeout", Step::kClock) { return in.partition(3, key_of, {.timeout = b.pause(70)}).named(b.name()).map(mixed_all); }},
  STEP("window over time", Step::kClock) { return in.window(b.pause(40)).mean(&Event::value).named(b.name()).map(of_number); }},
  STEP("combine_latest", Step::kClock | Step::kJoins) { return in.combine_latest(other).named(b.name()).map(of_tuple); }},
  STEP("zip_latest", Step::kClock | Step::kJoins) {
    return in.zip_latest(other.delay(b.pause(90)).named(b.name()), ZipOptions{.maxsize = 1000}).named(b.name()).map(of_tuple); }},
  STEP("tumbling", 0) { return summed(with_times(in).tumbling(40ms, {.allowed_lateness = 10ms}), b); }},
  STEP("hopping after a delay", 0) { return summed(with_times(in, 0).delay(b.pause(30)).named(b.name()).hopping(30ms, 10ms), b); }},
  STEP("session after a partition", 0) { return summed(with_times(in).partition(3).named(b.name()).flatten().session(35ms, {.allowed_lateness = 5ms}), b); }},
  STEP("keyed_process", 0) {
    const auto on_element = [](Event& state, const Event& event, auto& context) {
      state = mixed(state, event);
      context.wake_at(std::chrono::ceil<std::chrono::milliseconds>(context.time()) + 50ms - std::chrono::milliseconds(event.time % 20)); };
    const auto on_timer = [](Event& state, auto& context) {
      context.emit(state);
      if (state.value % 3 == 0) context.forget(); };
    auto results = with_times(in).keyed_process<Event>(key_of, Event(), on_element, on_timer).named(b.name());
    b.write(results.late(), Agreement::kExact);
    return results; }},
  STEP("as_of", Step::kJoins | Step::kQueues) {
    auto pairs = slowly(with_times(in, 5), b).as_of(with_times(other), 60ms).by(key_of, key_of).named(b.name());
    b.write(pairs.late_left(), Agreement::kExact);
    b.write(pairs.late_right(), Agreement::kExact);
    return pairs.map([](const std::pair<Event, std::optional<Event>>& pair) { return mixed(pair.second.value_or(Event()), pair.first); }); }},
  STEP("interval_join", Step::kJoins | Step::kQueues | Step::kMixes) {
    auto pairs = with_times(in).interval_join(slowly(with_times(other, 5), b), -40ms, 30ms).by(key_of, key_of).named(b.name());
    b.write(pairs.late_left(), Agreement::kExact);
    b.write(pairs.late_right(), Agreement::kExact);
    return pairs.map([](const std::pair<Event, Event>& pair) { return mixed(pair.first, pair.second); }); }},
  STEP("buffer and rate_limit", Step::kQueues | Step::kAnyOrder) { return slowly(in, b); }},
  STEP("awaitable map", Step::kQueues | Step::kAnyOrder) { return in.map(after_a_while); }},
  STEP("map_async", Step::kQueues | Step::kAnyOrder) { return in.map_async(after_a_while, 3); }},
  STEP("map_batches", Step::kQueues | Step::kAnyOrder) {
    return in.map_batches([](const std::vector<Event>& all) { return all; }, {.size = 4, .timeout = b.pause(25)}); }},
  STEP("retry", Step::kQueues | Step::kAnyOrder) {
    const auto fails = std::make_shared<int>();
    return in.map([fails](const Event& e) { return ++*fails % 3 == 0 ? throw Error("again") : e; }).on_error(ErrorPolicy::retry(1, b.pause(20))); }},
  STEP("latest", Step::kQueues) {
    b.write(in.latest().named(b.name()).rate_limit(b.pause(150)), Agreement::kLastLine);
    return in; }},
  STEP("zip after a queue", Step::kJoins | Step::kQueues) { return slowly(in, b).zip(other, ZipOptions{.maxsize = 1000}).named(b.name()).map(of_tuple); }},
  STEP("union", Step::kJoins | Step::kQueues | Step::kMixes | Step::kAnyOrder) { return slowly(in, b).union_with(other, other).named(b.name()); }},
  STEP("connect", Step::kJoins | Step::kQueues | Step::kMixes | Step::kAnyOrder) {
    Events queue = in.buffer(3).named(b.name());
    slowly(other, b).connect(queue);
    return queue; }},
  STEP("cycle", Step::kQueues | Step::kMixes | Step::kAnyOrder) {
    const Events back;
    Events all = in.union_with(back).named(b.name());
    all.filter([](const Event& e) { return e.value % 3 != 0; }).map([](const Event& e) { return Event{e.time, e.value + 1}; })
       .map_async(after_a_while, 8).connect(back);
    return all; }},
  STEP("dead letters", Step::kAnyOrder) {
    const Stream<Failure> errors;
    b.write(errors.map(message_of), Agreement::kAnyOrder);
    return read_to_the_end(in.map(unless_seventh).on_error(ErrorPolicy::dead_letter(errors))); }},
  STEP("shared dead letters", Step::kQueues | Step::kAnyOrder) {
    const Stream<Failure> errors;
    b.write(errors.map(message_of), Agreement::kAnyOrder);
    slowly(in, b).map(unless_seventh).on_error(ErrorPolicy::dead_letter(errors));
    return read_to_the_end(in.map(unless_seventh).on_error(ErrorPolicy::dead_letter(errors))); }},
  STEP("shared file", Step::kQueues | Step::kAnyOrder) {
    const std::string path = b.outputs.emplace_back(b.prefix + std::to_string(b.outputs.size()), Agreement::kAnyOrder).first;
    in.map(line_of).sink_to_textfile(path).named(b.name());
    slowly(in, b).map(line_of).sink_to_textfile(path, {.buffer_bytes = 30}).named(b.name());
    return in; }},
  STEP("sending sink", Step::kQueues | Step::kAnyOrder) {
    const Stream<Failure> errors;
    b.write(errors.map(message_of), Agreement::kAnyOrder);
    in.attach_sink<SlowServer>(&b.sent).on_error(ErrorPolicy::dead_letter(errors));
    return in; }},
  STEP("example node before a window", 0) {
    const auto runs = with_times(in, 0).map([](const Event& e) { return e.value % 2; }).pipe(example::run_lengths).named(b.name());
    return summed(runs.map([](const example::Run<std::int64_t>& run) { return Event{0, run.value + 2L * run.length}; }).tumbling(20ms), b); }},
  STEP("batches in any order", Step::kAnyOrder) { return in.partition(7).named(b.name()).flatten(); }},
  STEP("timed batches in any order", Step::kQueues | Step::kAnyOrder) { return in.timed_window(b.pause(45), {.emit_empty = false}).named(b.name()).flatten(); }},
  STEP("windows in any order", Step::kAnyOrder) { return summed(with_times(in, 2'000'000).hopping(60ms, 30ms), b); }},
  STEP("dead letters come back", Step::kQueues | Step::kMixes | Step::kAnyOrder) {
    const Events all = Events().named(b.name());
    const Stream<Failure> errors;
    in.connect(all);
    const Events good = all.map(unless_seventh).on_error(ErrorPolicy::dead_letter(errors));
    errors.map([](const Failure& failure) { return next_value(std::any_cast<Event>(failure.element)); }).delay(b.pause(15)).named(b.name()).connect(all);
    return good; }},
  STEP("batches in a cycle", Step::kQueues | Step::kMixes | Step::kAnyOrder) {
    const Events back;
    Events all = in.union_with(back).named(b.name());
    all.filter([](const Event& e) { return e.value % 3 != 0; }).partition(4, key_of).named(b.name()).flatten().map(next_value).buffer(2).connect(back);
    return all; }},
  STEP("slices with early results", 0) { return summed(with_times(in).hopping(300ms, 100ms, {.allowed_lateness = 10ms, .early_every = 170ms}), b); }},
  STEP("top and distinct", 0) {
    const auto both = with_times(in).tumbling(90ms).aggregate_all(of_window.top(2, &Event::value), of_window.count_distinct(key_of)).named(b.name());
    return both.map([](const auto& w) { return mixed(std::get<0>(w.value).back(), Event{0, static_cast<std::int64_t>(std::get<1>(w.value))}); }); }},
  STEP("look_up", Step::kClock | Step::kJoins) {
    return in.look_up(other).by(key_of, key_of).named(b.name())
        .map([](const std::pair<Event, std::optional<Event>>& pair) { return mixed(pair.second.value_or(Event()), pair.first); }); }},
  STEP("map_blocking and wait_out", Step::kQueues | Step::kAnyOrder) {
    const auto calls = std::make_shared<int>();
    const auto call = [calls](const Event& e) { return ++*calls % 16 == 0 ? throw Unavailable("down") : e; };
    return in.map_blocking(call, 2).on_error(ErrorPolicy::wait_out(ErrorPolicy::raise(), b.pause(20))); }},
  STEP("take_until", 0) { return in.take_until([](const Event& e) { return e.value % 29 == 0; }).named(b.name()); }},
  STEP("keyed_process in the order of arrival", 0) { return mixed_by_key(in, {}).named(b.name()); }},
  STEP("keyed_process with idle keys", Step::kClock) { return mixed_by_key(in, {.expire_after = b.pause(55)}).named(b.name()); }},
  STEP("keyed_process with late elements", 0) {
    const auto on_element = [](Event& state, const Event& event, auto& context) {
      state = mixed(state, context.is_late() ? next_value(event) : event);
      context.wake_at(context.time() + 20ms); };
    const auto on_timer = [](Event& state, auto& context) { context.emit(state); };
    return with_times(in).keyed_process<Event>(key_of, Event(), on_element, on_timer, {.process_late = true}).named(b.name()); }},
  STEP("look_up with tombstones", Step::kClock | Step::kJoins) {
    return in.look_up(other).by(key_of, key_of, [](const Event& row) { return row.value % 3 == 0; }).named(b.name())
        .map([](const std::pair<Event, std::optional<Event>>& pair) { return mixed(pair.second.value_or(Event()), pair.first); }); }},
  STEP("views and missing values", 0) {
    const auto parity = [](const Event& e) { return e.value % 2 == 0 ? "even" : "odd"; };
    const auto tip = [](const Event& e) { return e.value % 3 == 0 ? std::optional(e.value) : std::nullopt; };
    return in.window(3).by(parity).sum(tip).named(b.name()).map([](const auto& sum) { return Event{std::ssize(sum.first), sum.second.value_or(7)}; }); }},
};
#undef STEP
// clang-format on

// Event number `index` of a source. Some are out of order.
inline Event event_at(std::uint64_t seed, std::int64_t index) {
  std::uint64_t bits = (seed * 1000 + static_cast<std::uint64_t>(index) + 1) * 0x9E3779B97F4A7C15;
  bits = (bits ^ (bits >> 29U)) * 0xBF58476D1CE4E5B9;
  bits ^= bits >> 32U;
  return {1000 + index * 10 - static_cast<std::int64_t>(bits % 4 == 0 ? (bits >> 8U) % 70 : 0),
          static_cast<std::int64_t>((bits >> 20U) % 1000)};
}

inline constexpr std::int64_t kEvents = 60;
inline constexpr Duration kLifeOfSource = kEvents * 10ms;

// Emits each event at a fixed time of the wall clock, about every 10 ms.
inline Source<Event> paced_source(VirtualLoop& loop, std::uint64_t seed) {
  const auto body = [seed](Emitter<Event> out) -> asio::awaitable<void> {
    for (std::int64_t next = out.position_or(std::int64_t{0}); next < kEvents; ++next) {
      const Event event = event_at(seed, next);
      const Duration due =
          next * 10ms + std::chrono::nanoseconds(event.value * 9'001 + static_cast<std::int64_t>(seed % 2) * 13 + 1);
      co_await out.pause(std::max(due - out.loop()->wall_time().time_since_epoch(), Duration()));
      co_await out.emit(event);
      out.position(next + 1);
    }
  };
  return from_coroutine<Event>(body, {.loop = loop});
}

}  // namespace penstock::persist_tests
