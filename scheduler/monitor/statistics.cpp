#include "scheduler/monitor/statistics.hpp"

#include <algorithm>
#include <cstdint>

#include "scheduler/monitor/text.hpp"

namespace penstock::scheduler {
namespace {

constexpr Duration kSecond = std::chrono::seconds{1};
constexpr std::size_t kLongestErrorText = 2000;
constexpr std::size_t kLongestErrorName = 256;

template <typename Ring>
auto& slot(Ring& ring, std::int64_t number) {
  return ring[static_cast<std::size_t>(number) % ring.size()];
}

}  // namespace

StageSnapshot stage_snapshot(const std::string& name, const StageFigures& figures) {
  const std::uint64_t mean = figures.timed > 0 ? figures.time / figures.timed : 0;
  return {name, figures.calls, figures.failures, Duration{static_cast<std::int64_t>(mean)},
          Duration{static_cast<std::int64_t>(std::min<std::uint64_t>(figures.time, INT64_MAX))}};
}

Statistics::Statistics(TimePoint started) : started_(started), second_end_(started) { begin_second(0); }

void Statistics::finished(TimePoint now, bool failed) {
  if (now >= second_end_) begin_second(second_of(now));
  Second& second = slot(seconds_, current_);
  ++(failed ? second.failed : second.done);
  ++(failed ? counters.failed : counters.done);
}

void Statistics::took(Duration latency) {
  latency_.add(latency);
  slot(recent_, current_).histogram.add(latency);
}

ErrorSample& Statistics::failure(TimePoint now, const Failure& failure, std::string_view client) {
  if (errors_.size() < kErrors) errors_.emplace_back();
  ErrorSample& sample = errors_[errors_seen_ % kErrors];
  sample = {};
  sample.id = ++errors_seen_;
  sample.at = sample.submitted = now;
  sample.failure.kind = failure.kind;
  sample.failure.type = shortened(failure.type, kLongestErrorName);
  sample.failure.text = shortened(failure.text, kLongestErrorText);
  sample.failure.task = shortened(failure.task, kLongestErrorName);
  sample.failure.worker = failure.worker;
  sample.failure.attempt = failure.attempt;
  sample.client = shortened(client, kLongestErrorName);
  return sample;
}

void Statistics::stage(const std::string& name, const StageFigures& figures) {
  const bool has_room = stages_.size() < kStages || stages_.contains(name);
  stages_[has_room ? name : "(others)"].add(figures);
}

std::int64_t Statistics::second_of(TimePoint time) const { return (time - started_) / kSecond; }

void Statistics::begin_second(std::int64_t number) {
  current_ = number;
  second_end_ = started_ + (number + 1) * kSecond;
  slot(seconds_, number) = {number, 0, 0};
  slot(recent_, number) = {number, {}};
}

void Statistics::fill(Snapshot& snapshot, TimePoint now) const {
  const std::int64_t current = second_of(now);
  snapshot.started = started_;
  snapshot.counters = counters;
  snapshot.latency = latency_.snapshot();
  snapshot.run_time = run_time_.snapshot();
  fill_rates(snapshot, current);
  Histogram recent;
  for (const RecentLatency& second : recent_) {
    if (second.number >= 0 && second.number > current - kPercentileSeconds) {
      recent.add(second.histogram);
    }
  }
  snapshot.latency_p50 = recent.percentile(0.50);
  snapshot.latency_p99 = recent.percentile(0.99);
  for (const auto& [name, figures] : stages_) snapshot.stages.push_back(stage_snapshot(name, figures));
  const std::size_t oldest = errors_.size() < kErrors ? 0 : errors_seen_ % kErrors;
  for (std::size_t i = 0; i < errors_.size(); ++i) {
    snapshot.errors.push_back(errors_[(oldest + i) % errors_.size()]);
  }
}

void Statistics::fill_rates(Snapshot& snapshot, std::int64_t current) const {
  for (std::int64_t number = std::max<std::int64_t>(0, current - kRateSeconds); number < current; ++number) {
    const Second& second = slot(seconds_, number);
    RateSample sample{started_ + (number + 1) * kSecond, 0, 0};
    if (second.number == number) {
      sample.done = second.done;
      sample.failed = second.failed;
    }
    snapshot.rates.push_back(sample);
  }
  if (snapshot.rates.empty()) return;
  const RateSample& last = snapshot.rates.back();
  snapshot.throughput = static_cast<double>(last.done + last.failed);
}

}  // namespace penstock::scheduler
