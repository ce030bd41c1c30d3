// Steps that keep each element recognisable, so that a test can find out its fate.
#pragma once

#include <any>
#include <cstdint>
#include <map>
#include <new>
#include <string>
#include <vector>

#include "tests/runtime/persist/steps.hpp"

namespace penstock::persist_tests::fates {

struct Parcel {
  std::int64_t id = 0;
  std::int64_t time = 0;  // in milliseconds
  std::int64_t rounds = 0;
};
using Parcels = Stream<Parcel>;

// The parts of a program and its input that may change between two runs.
struct Edition {
  bool takes_maximum = false;
  int lateness = 0;  // in milliseconds, like the next
  int tolerance = 30;
  int batch = 5;
  bool is_reversed = false;

  bool operator==(const Edition&) const = default;
};

// A failure in one run that is not the fault of the element.
enum class Trouble : std::uint8_t { kNone, kLimit, kOutage, kNoMemory };

// The steps of one graph share it.
struct FateBench {
  // Fates are delivered, filtered, failed and late. Other files are compared with an undisturbed run.
  void write(const Stream<std::string>& lines, const std::string& kind) {
    const std::string path = prefix + std::to_string(files.size());
    files.emplace_back(path, kind);
    lines.sink_to_textfile(spelling + path, {.buffer_bytes = files.size() % 3 * 20}).named(name());
  }
  void write(const Parcels& parcels, const std::string& fate) {
    write(parcels.map([](const Parcel& parcel) { return std::to_string(parcel.id); }), fate);
  }
  std::string name() { return "node " + std::to_string(++names); }
  Size limit() const { return trouble == Trouble::kLimit ? 2 : 1000; }
  // Elements that come in any order are never late, or the timing would decide their fate.
  Parcels with_times(const Parcels& in) const {
    return in.event_time([](const Parcel& parcel) { return EventTime(1ms * parcel.time); },
                         {.max_delay = is_ordered ? 15ms : 1h});
  }

  VirtualLoop& loop;
  std::string prefix;
  std::string spelling;  // of the working folder
  Edition edition;
  Trouble trouble;
  std::int64_t troubled_id;
  bool is_ordered = true;
  std::vector<std::pair<std::string, std::string>> files = {};
  int names = 0;
};

// Writes each element under its number, as an idempotent sink for a database does. They arrive in another order.
class NumberedRows : public SendingSink<NumberedRows, Parcel> {
 public:
  using Table = std::map<std::int64_t, std::int64_t>;

  NumberedRows(const NodeContext& context, Table* table) : SendingSink(context, "numbered_rows", 8), table_(table) {}
  void send(const Parcel& parcel, Sent sent) {
    (*table_)[next_++] = parcel.id;
    loop()->call_at(loop()->now() + 1ms * (5 + parcel.id % 40), [sent = std::move(sent)]() mutable { sent(nullptr); });
  }
  void saves(SavedState& saved) override { saved.keep(next_); }

 private:
  Table* table_;
  std::int64_t next_ = 0;
};

inline std::int64_t lane_of(const Parcel& parcel) { return parcel.id % 4; }
inline bool must_go_round(const Parcel& parcel) { return parcel.rounds < parcel.id % 3; }
inline Parcel next_round(const Parcel& parcel) { return {parcel.id, parcel.time, parcel.rounds + 1}; }
inline Parcel without_rounds(const Parcel& parcel) { return {parcel.id, parcel.time}; }
inline Parcel parcel_of(const Failure& failure) { return std::any_cast<Parcel>(failure.element); }
// Now and then it takes much longer than idle_after.
inline asio::awaitable<Parcel> at_times_slow(Parcel parcel) {
  co_await detail::wait_for(Loop::current()->shared_from_this(), parcel.id % 17 == 5 ? 330ms : 1ms);
  co_return parcel;
}
inline Parcels in_batches(const Parcels& in, FateBench& bench) {
  return in.partition(bench.edition.batch).named(bench.name()).flatten();
}

// skip() must not swallow the failure of a full node.
template <class Windows>
Parcels collected(const Windows& windows, FateBench& bench) {
  auto results = windows.by(lane_of).collect().named(bench.name()).on_error(ErrorPolicy::skip());
  bench.write(results.late(), "late");
  return results.map([](const auto& window) { return window.value; }).flatten();
}

inline Parcels round_and_round(const Parcels& in, FateBench& bench, Parcels (*inside)(const Parcels&, FateBench&)) {
  const Parcels back;
  const Parcels all = inside(in.union_with(back).named(bench.name()), bench);
  all.filter(must_go_round).map(next_round).connect(back);
  return all.remove(must_go_round).map(without_rounds);
}

// The edge that is connected last closes the cycle.
inline Parcels repaired(const Parcels& in, FateBench& bench, bool letters_close_cycle) {
  const Parcels all = Parcels().named(bench.name());
  const Stream<Failure> errors(bench.loop);
  in.connect(all);
  const Parcels good =
      all.map([](const Parcel& parcel) { return must_go_round(parcel) ? throw Error("again") : parcel; });
  if (!letters_close_cycle) good.on_error(ErrorPolicy::dead_letter(errors));
  errors.map(parcel_of).map(next_round).buffer(2).rate_limit(7ms).connect(all);
  if (letters_close_cycle) good.on_error(ErrorPolicy::dead_letter(errors));
  return good.map(without_rounds);
}

struct FateStep {
  const char* name;
  bool mixes;  // the order of its output depends on the timing or on the edition
  Parcels (*add)(const Parcels& in, FateBench& bench);
};

// clang-format off
#define STEP(name, mixes) {name, mixes, [](const Parcels& in, [[maybe_unused]] FateBench& b) -> Parcels
inline const std::vector<FateStep> kFateSteps = {
  STEP("filter", false) {
    const auto is_kept = [](const Parcel& parcel) { return parcel.id % 11 != 3; };
    b.write(in.remove(is_kept), "filtered");
    return in.filter(is_kept); }},
  STEP("dead letters in batches", false) {
    const Stream<Failure> errors;
    b.write(in_batches(errors.map(parcel_of), b), "failed");
    return in.map([](const Parcel& parcel) { return parcel.id % 13 == 4 ? throw Error("bad") : parcel; }).on_error(ErrorPolicy::dead_letter(errors)); }},
  STEP("outage", false) {
    return in.map([trouble = b.trouble, id = b.troubled_id](const Parcel& parcel) {
      if (parcel.id == id && trouble == Trouble::kOutage) throw Unavailable("the server is down");
      if (parcel.id == id && trouble == Trouble::kNoMemory) throw std::bad_alloc();
      return parcel; }).on_error(ErrorPolicy::skip()); }},
  STEP("partition", false) { return in_batches(in, b); }},
  STEP("partition by key", false) { return in.partition(4, lane_of).named(b.name()).flatten(); }},
  STEP("collect", false) { return in.collect().named(b.name()).flatten(); }},
  STEP("timed_window", false) { return in.timed_window(45ms, {.emit_empty = false}).named(b.name()).flatten(); }},
  STEP("queue", false) { return in.buffer(5).map(at_times_slow); }},
  STEP("tumbling", false) { return collected(b.with_times(in).tumbling(40ms, {.max_windows = b.limit()}), b); }},
  STEP("session", false) { return collected(b.with_times(in).session(45ms, {.max_windows = b.limit()}), b); }},
  STEP("keyed_process", false) {
    const auto pass = [](int&, const Parcel& parcel, auto& context) { context.emit(parcel); };
    auto results = b.with_times(in).keyed_process<Parcel>(lane_of, 0, pass, [](int&, auto&) {}, {.max_keys = b.limit()}).named(b.name());
    b.write(results.late(), "late");
    return results; }},
  STEP("minimum or maximum", false) {
    const auto windows = b.with_times(in).tumbling(50ms, {.allowed_lateness = 1ms * b.edition.lateness});
    const auto write = [&b](const auto& results) {
      results.late().sink([](const Parcel&) {});
      b.write(results.named(b.name()).map([](const auto& w) { return std::to_string(w.start.time_since_epoch() / 1ms) + " " + std::to_string(w.value); }), "other"); };
    if (b.edition.takes_maximum) {
write(windows.max(&Parcel::id));
} else {
write(windows.min(&Parcel::id));
}
    return in; }},
  STEP("as_of", false) {
    const Parcels timed = b.with_times(in);
    const Parcels rights = timed.filter([](const Parcel& parcel) { return parcel.id % 3 == 0; });
    auto pairs = timed.as_of(rights, 1ms * b.edition.tolerance, {.max_elements = b.limit()}).by(lane_of, lane_of).named(b.name());
    b.write(pairs.late_left(), "late");
    pairs.late_right().sink([](const Parcel&) {});
    b.write(pairs.map([](const auto& pair) { return std::to_string(pair.first.id) + (pair.second ? " joined" : " alone"); }), "other");
    return pairs.map([](const auto& pair) { return pair.first; }); }},
  STEP("cycle", true) { return round_and_round(in, b, [](const Parcels& all, FateBench&) { return all; }); }},
  STEP("cycle through a delay", true) { return round_and_round(in, b, [](const Parcels& all, FateBench& own) { return all.delay(25ms).named(own.name()); }); }},
  STEP("cycle through batches", true) { return round_and_round(in, b, in_batches); }},
  STEP("cycle through a timed_window", true) {
    return round_and_round(in, b, [](const Parcels& all, FateBench& own) { return all.timed_window(30ms).named(own.name()).flatten(); }); }},
  STEP("cycle through a cycle", true) {
    return round_and_round(in, b, [](const Parcels& all, FateBench& own) {
      const Parcels back;
      const Parcels inner = in_batches(all.union_with(back).named(own.name()), own);
      inner.filter([](const Parcel& parcel) { return parcel.rounds == 1 && parcel.id % 3 == 2; }).map(next_round).map_async(at_times_slow, 2).connect(back);
      return inner.remove([](const Parcel& parcel) { return parcel.rounds == 1 && parcel.id % 3 == 2; }); }); }},
  STEP("dead letters come back", true) { return repaired(in, b, false); }},
  STEP("dead letters close a cycle", true) { return repaired(in, b, true); }},
};
#undef STEP
// clang-format on

}  // namespace penstock::persist_tests::fates
