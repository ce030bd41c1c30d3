// The fixture for the tests of exchange() with several shards.
#pragma once

#include <functional>
#include <string>

#include "tests/runtime/persist/sharded_job.hpp"

namespace penstock::persist_tests {

// Runs two shards, whose program computes windows unless a test chooses another one.
struct ExchangeMail : PersistCase {
  // One element for each millisecond.
  void add(std::size_t partition, std::int64_t from, std::int64_t to, std::int64_t keys = 1) {
    for (std::int64_t time = from; time < to; ++time)
      input.entries.push_back({partition, parcel_at(time, time % keys)});
  }
  void use(const std::function<Parcels(const Parcels&)>& steps) {
    job.program = [this, steps](ShardCopy& copy) { copy.write(steps(copy.read(input))); };
  }
  std::string refusal(const std::function<Parcels(const Parcels&)>& steps) {
    use(steps);
    return refusal_of([this] { job.start(0); });
  }
  static Parcels windows(const Parcels& in) {
    return sums_by_key(exchanged_parcels(timed_parcels(in)).tumbling(100ms));
  }
  static Parcels elements(const Parcels& in) { return exchanged_parcels(timed_parcels(in)); }
  static Parcel checked(const Parcel& parcel) { return parcel; }

  LoggedProblems log;
  ParcelInput input;
  ShardedJob job{2, [this](ShardCopy& copy) { copy.write(windows(copy.read(input))); }};
};

}  // namespace penstock::persist_tests
