// Runs the shards of one program on a MemoryServer, each on its own loop in virtual time.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "penstock/event_time.hpp"
#include "penstock/transactional_sink.hpp"
#include "runtime/exchange/letter.hpp"
#include "runtime/monitor/watch.hpp"
#include "tests/runtime/persist/memory_server.hpp"
#include "tests/runtime/persist/support.hpp"

namespace penstock::persist_tests {

struct Parcel {
  EventTime time;
  std::int64_t key = 0;
  std::int64_t value = 0;
};
using Parcels = Stream<Parcel>;

inline Parcel parcel_at(std::int64_t milliseconds, std::int64_t key, std::int64_t value = 1) {
  return {EventTime(std::chrono::milliseconds(milliseconds)), key, value};
}
inline Parcel parcel_of_window(const KeyedWindowResult<std::int64_t, std::int64_t>& window) {
  return {window.end, window.key, window.value};
}
inline Parcel parcel_of_total(const KeyedTotal<std::int64_t, std::int64_t>& total) {
  return {{}, total.key, total.value};
}
inline std::string text_of_parcel(const Parcel& parcel) {
  return std::to_string(parcel.time.time_since_epoch() / 1ms) + " " + std::to_string(parcel.key) + " " +
         std::to_string(parcel.value);
}

// An input with partitions. Shard i of n reads the partitions i, i + n and so on.
struct ParcelInput {
  struct Entry {
    std::size_t partition;
    Parcel parcel;
  };
  std::vector<Entry> entries;
  bool is_finite = true;
  bool fails_at_end = false;
};

// All shards append to it.
struct ParcelTable {
  std::vector<std::string> rows;
  std::map<std::string, std::string> markers;
};

class ParcelSink : public TransactionalSink<Parcel> {
 public:
  explicit ParcelSink(ParcelTable& table) : table_(table) {}
  std::string recover(const std::string& id) override { return table_.markers[id_ = id]; }
  void commit(Transaction<Parcel>& transaction) override {
    for (const Parcel& row : transaction.rows()) table_.rows.push_back(text_of_parcel(row));
    table_.markers[id_] = transaction.marker();
  }

 private:
  ParcelTable& table_;
  std::string id_;
};

// One run of one shard.
class ShardCopy {
 public:
  ShardCopy(ParcelTable& table, Duration pace) : table_(table), pace_(pace) {}

  Parcels read(const ParcelInput& input) {
    const auto place = std::make_shared<Place>();
    const auto body = [&input, place, pace = pace_](Emitter<Parcel> out) {
      return emit_share(std::move(out), &input, place, pace);
    };
    const auto saves = [place](SavedState& saved) {
      place->shard = saved.shard({});
      saved.index(place->next);
      detail::offer_reshard_mode(saved, detail::ReshardMode::kMerged);
      for (std::uint64_t& next : place->next_of_partition) saved.counter(next);
      if (detail::is_merging(saved)) place->next = 0;
    };
    return sources.emplace_back(from_coroutine<Parcel>(body, {.loop = loop, .finite = input.is_finite, .saves = saves})
                                    .named("input " + std::to_string(sources.size())));
  }

  void write(const Parcels& rows, int max_rows = 100'000) {
    rows.pipe(transactional(std::make_shared<ParcelSink>(table_), {.max_rows = max_rows}))
        .named("output " + std::to_string(outputs_++));
  }

  bool has_ended() const {
    const auto runs = [](const Parcels& source) {
      const auto* const control = dynamic_cast<detail::SourceControl*>(source.pin().get());
      return control == nullptr || control->is_running();
    };
    return std::ranges::none_of(sources, runs) && !sources.front().pin()->graph()->activity().busy;
  }

  detail::MailReport mail() const {
    for (const detail::NodeReport& node : detail::report(*sources.front().pin()->graph()).nodes) {
      if (node.mail) return *node.mail;
    }
    throw Error("no node has mail");
  }

  std::string errors;
  VirtualLoop loop;
  std::vector<Parcels> sources;

 private:
  struct Place {
    bool wants(std::size_t partition) const {
      return shard.index == partition % shard.count && next >= next_of_partition.at(partition);
    }

    Shard shard;
    std::uint64_t next = 0;
    std::array<std::uint64_t, 8> next_of_partition{};  // a former shard may have been ahead
  };

  // NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine must own its arguments
  static asio::awaitable<void> emit_share(Emitter<Parcel> out, const ParcelInput* input, std::shared_ptr<Place> place,
                                          Duration pace) {
    while (place->next < input->entries.size() || !input->is_finite) {
      const bool has_next = place->next < input->entries.size();
      if (has_next && !place->wants(input->entries[place->next].partition)) {
        ++place->next;
        continue;
      }
      co_await detail::wait_for(out.loop(), has_next ? pace : 20ms);
      if (has_next) place->next_of_partition.at(input->entries[place->next].partition) = place->next + 1;
      if (has_next) co_await out.emit(input->entries[place->next++].parcel);
    }
    if (input->fails_at_end) throw Unavailable("the input is gone");
  }

  ParcelTable& table_;
  const Duration pace_;
  int outputs_ = 0;
};

class ShardedJob {
 public:
  ShardedJob(std::size_t shards, std::function<void(ShardCopy&)> its_program)
      : program(std::move(its_program)), copies(shards) {
    options.shards = shards;
  }
  ~ShardedJob() { detail::mail_limits() = {}; }
  ShardedJob(const ShardedJob&) = delete;
  ShardedJob& operator=(const ShardedJob&) = delete;

  // Kills the copy that runs the shard, and starts another one. `pace` is the time for each element of its inputs.
  void start(std::size_t shard, Duration pace = 1ms) {
    copies[shard].reset();
    auto copy = std::make_unique<ShardCopy>(table, pace);
    copy->loop.set_wall_time(wall_time());
    program(*copy);
    copy->sources.front().pin()->graph()->set_error_handler([&errors = copy->errors](std::exception_ptr error) {
      errors += Failure{std::move(error), ""}.text() + "\n";
    });
    server.next_shard = shard;
    copy->sources.front().persist(MemoryServer::kAddress, options);
    for (const Parcels& source : copy->sources) {
      if (dynamic_cast<detail::SourceControl*>(source.pin().get()) != nullptr) source.start();
    }
    copies[shard] = std::move(copy);
  }
  void start_all() {
    for (std::size_t shard = 0; shard < copies.size(); ++shard) start(shard);
  }

  // A copy exits when it has ended without an error. Returns whether all have.
  bool advance(Duration time) {
    const Duration step = Duration(options.every) / 4;
    for (; time > Duration::zero() && !is_over(); time -= step) {
      for (auto& copy : copies) {
        if (copy) copy->loop.advance(step);
        if (copy && copy->has_ended() && copy->errors.empty()) copy.reset();
      }
    }
    return is_over();
  }

  // Carries a request out if the shards are at rest. It ends their copies, and starts no new ones.
  bool replace_shards() {
    const detail::ReshardVerdict verdict = server.judge(server.wanted_shards);
    if (server.wanted_shards == 0 || !verdict.refusal.empty() || !verdict.delay.empty()) return false;
    copies.clear();
    copies.resize(server.replace_shards());
    options.shards = copies.size();
    return true;
  }

  std::vector<std::string> rows() const {
    std::vector<std::string> sorted = table.rows;
    std::ranges::sort(sorted);
    return sorted;
  }

  MemoryServer server;
  ParcelTable table;
  PersistOptions options{.every = 100ms, .name = "job", .takeover_after = 300ms, .shared_files = true};
  std::function<void(ShardCopy&)> program;
  // Returns the time at which a copy starts. The parcels are much older.
  std::function<std::chrono::system_clock::time_point()> wall_time = std::chrono::system_clock::now;
  std::vector<std::unique_ptr<ShardCopy>> copies;

 private:
  bool is_over() const {
    return std::ranges::none_of(copies, [](const auto& copy) { return copy != nullptr; });
  }
};

inline Parcels timed_parcels(const Parcels& in) { return in.event_time(&Parcel::time, {.max_delay = 20ms}); }
inline auto exchanged_parcels(const Parcels& in, const char* name = "by_key") {
  return in.exchange(&Parcel::key).named(name);
}
template <class Windows>
Parcels sums_by_key(const Windows& windows, const char* name = "sums") {
  return windows.by(&Parcel::key).sum(&Parcel::value).named(name).map(parcel_of_window);
}

}  // namespace penstock::persist_tests
