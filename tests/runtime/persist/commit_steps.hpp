// The steps of the crash simulation whose output cannot be taken back, or comes only at the end of the input.
#pragma once

#include <filesystem>
#include <map>
#include <random>

#include "penstock/formats.hpp"
#include "penstock/table.hpp"
#include "penstock/transactional_sink.hpp"
#include "tests/runtime/persist/steps.hpp"

namespace penstock::persist_tests {

// A table, or all that a consumer has taken from a dataset. It outlives the runs.
struct Committed {
  std::vector<std::string> rows;
  std::string marker;
  bool is_ordered = false;
  std::minstd_rand outages;
};
using Destinations = std::map<std::string, Committed>;

struct CommitBench : Workbench {
  Destinations& destinations;
  bool is_persisted = false;
  bool has_live_source = false;
};

// It is sometimes down, and loses some answers.
class FlakyTable : public TransactionalSink<Event> {
 public:
  FlakyTable(Committed& table, bool refuses) : table_(table), refuses_(refuses) {}

  std::string recover(const std::string& /*id*/) override { return table_.marker; }
  void commit(Transaction<Event>& transaction) override {
    const auto rows = transaction.rows();
    for (std::size_t i = 0; refuses_ && i < rows.size(); ++i) {
      if (rows[i].value % 7 == 0) transaction.refuse(i, std::make_exception_ptr(Error("bad " + line_of(rows[i]))));
    }
    if (transaction.has_refused()) return;
    if (table_.outages() % 5 == 0) throw Unavailable("the table is down");
    for (const Event& row : rows) table_.rows.push_back(line_of(row));
    table_.marker = transaction.marker();
    if (!table_.marker.empty() && table_.outages() % 5 == 0) throw Unavailable("the answer is lost");
  }

 private:
  Committed& table_;
  const bool refuses_;
};

inline Sink to_flaky_table(const Events& in, Workbench& bench, Agreement agreement, int max_rows, bool refuses) {
  const std::string name = bench.name();
  Committed& table = static_cast<CommitBench&>(bench).destinations[name];
  table.is_ordered = agreement == Agreement::kExact;
  const OutboxOptions options{.max_rows = max_rows, .reconnect = {.first_pause = 10ms}};
  return in.pipe(transactional(std::make_shared<FlakyTable>(table, refuses), options)).named(name);
}

inline Events to_dataset(const Events& in, Workbench& bench, const RollOptions& options) {
  const std::string name = bench.name();
  static_cast<CommitBench&>(bench).destinations[name];
  in.pipe(to_jsonl(bench.prefix + name + "/{key}/part.jsonl", rolled_by(&key_of, options))).named(name);
  return in;
}

// Takes the published files away, as a consumer may.
inline void consume_datasets(Destinations& destinations, const std::string& prefix) {
  for (auto& [name, dataset] : destinations) {
    std::error_code is_a_table;
    for (const auto& entry : std::filesystem::recursive_directory_iterator(prefix + name, is_a_table)) {
      if (entry.path().extension() != ".jsonl") continue;
      std::ifstream file(entry.path());
      for (std::string line; std::getline(file, line);)
        dataset.rows.push_back(entry.path().parent_path().filename().string() + line);
      std::filesystem::remove(entry.path());
    }
  }
}

// When a live source has caught up, only max_delay protects its elements. That moment depends on the crashes.
inline Events in_any_order(const Events& in, Workbench& bench) {
  const bool is_live = static_cast<CommitBench&>(bench).has_live_source;
  return in.event_time(time_of, {.max_delay = is_live ? 2000s : 0s, .any_order = true});
}

// With persist(), the limit lets only the windows of a few times stay in memory.
inline EventWindowOptions evicting(Workbench& bench, int max_windows) {
  return static_cast<CommitBench&>(bench).is_persisted ? EventWindowOptions{.max_windows = max_windows}
                                                       : EventWindowOptions();
}

// Totals refuse revisions, but new times make ordinary elements of them.
inline Events unrevised(const Events& in) try {
  in.total();
  return in;
} catch (const Error&) {
  return with_times(in);
}

inline Events first_and_last(const Events& in, Workbench& bench) {
  const auto both = unrevised(in).by(key_of).aggregate_all(of_window.first(), of_window.last()).named(bench.name());
  return both.map([](const auto& total) { return of_tuple(total.value); });
}

// Each event changes a row of one table, and every fourth one also changes a row that the others refer to.
inline Events to_joined_tables(const Events& in, Workbench& bench) {
  const auto as_change = [](const Event& event) {
    return event.value % 3 == 0 ? Change<Event>::deletion(event) : Change<Event>::upsert(event);
  };
  const auto rows = in.map(as_change).table([](const Event& event) { return event.value % 17; }).named(bench.name());
  const auto owners =
      in.filter([](const Event& event) { return event.value % 4 == 0; }).table(key_of).named(bench.name());
  using Both = std::pair<Event, Event>;
  const auto sums =
      rows.join(owners, key_of).by([](const Both& both) { return both.second.value % 3; }).sum([](const Both& both) {
        return both.first.value;
      });
  const auto line = [](const Change<KeyedTotal<std::int64_t, std::int64_t>>& change) {
    return std::to_string(change.row.key) + (change.is_deletion() ? "" : " " + std::to_string(change.row.value));
  };
  bench.write(sums.changes().map(line), Agreement::kSameTable);
  return in;
}

// clang-format off
#define STEP(name, traits) {name, traits, [](const Events& in, const Events& /*other*/, Workbench& b) -> Events
// They need a CommitBench.
inline const std::vector<Step> kCommitSteps = {
  STEP("outbox", 0) { return to_flaky_table(in, b, Agreement::kExact, 100'000, false), in; }},
  STEP("full outbox", Step::kQueues | Step::kAnyOrder) { return to_flaky_table(in, b, Agreement::kAnyOrder, 6, false), in; }},
  STEP("outbox with dead letters", Step::kQueues | Step::kAnyOrder) {
    const Stream<Failure> errors;
    b.write(errors.map(message_of), Agreement::kAnyOrder);
    return to_flaky_table(in, b, Agreement::kAnyOrder, 20, true).on_error(ErrorPolicy::dead_letter(errors)), in; }},
  STEP("dataset of small files", Step::kAnyOrder) { return to_dataset(in, b, {.max_rows = 3, .max_open_files = 4}); }},
  STEP("dataset of open files", Step::kAnyOrder) { return to_dataset(in, b, {}); }},
  STEP("any_order", Step::kAnyOrder) { return summed(in_any_order(in, b).tumbling(40ms), b); }},
  STEP("totals by key", Step::kAnyOrder) {
    return unrevised(in).by(key_of).sum(&Event::value).named(b.name()).map([](const auto& total) { return Event{total.key, total.value}; }); }},
  STEP("total", Step::kAnyOrder) { return unrevised(in).total().sum(&Event::value).named(b.name()).map([](std::int64_t sum) { return Event{0, sum}; }); }},
  STEP("first and last", 0) { return first_and_last(in, b); }},
  STEP("first and last by time", 0) { return first_and_last(in_any_order(in, b), b); }},
  STEP("evicted windows", Step::kAnyOrder) { return summed(in_any_order(in, b).tumbling(20ms, evicting(b, 6)), b); }},
  STEP("evicted hopping windows", Step::kAnyOrder) { return summed(in_any_order(in, b).hopping(30ms, 10ms, evicting(b, 33)), b); }},
  STEP("tables", 0) { return to_joined_tables(in, b); }},
};
#undef STEP
// clang-format on

}  // namespace penstock::persist_tests
