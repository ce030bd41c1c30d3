// Keeps the history of each source's unread input (its lag), and decides whether it grows, shrinks or is steady. The
// dashboard uses that trend to tell whether a stream keeps up.
#include "scheduler/monitor/source_lags.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <span>
#include <utility>

#include "scheduler/monitor/text.hpp"

namespace penstock::scheduler {
namespace {

// These limit the sources of one stream that have a history, and the samples in each history.
constexpr std::size_t kMostLags = 64;
constexpr std::size_t kMostLagSamples = 300;
// A trend uses the samples of kTrendPeriod, and needs them to cover at least kShortestTrend.
constexpr std::chrono::seconds kTrendPeriod{60};
constexpr std::chrono::seconds kShortestTrend{30};
// A smaller lag may be an unfinished line, or a batch that the source is about to read.
constexpr std::uint64_t kLeastGrowingBytes = 64 << 10;
constexpr std::uint64_t kLeastGrowingMessages = 100;

// Returns whether the lag rises in both steps, each time by at least a tenth of the whole rise. A single jump is no
// trend, even with some noise after it.
bool rises_twice(std::uint64_t first, std::uint64_t middle, std::uint64_t last) {
  return first < middle && middle < last && std::min(middle - first, last - middle) >= (last - first) / 10;
}

// A lag rises and falls with each batch. So it has a trend only if the first and the last third of the period do not
// overlap.
void find_trend(SourceLag& lag, TimePoint now) {
  using Sample = SourceLag::Sample;
  const auto is_old = [now](const Sample& sample) { return now - sample.at > kTrendPeriod; };
  const std::span<const Sample> samples(std::ranges::find_if_not(lag.history, is_old), lag.history.end());
  const std::size_t third = samples.size() / 3;
  if (third == 0 || now - samples.front().at < kShortestTrend) return;
  const auto first = std::ranges::minmax(samples.first(third), {}, &Sample::amount);
  const auto last = std::ranges::minmax(samples.last(third), {}, &Sample::amount);
  const auto middle = std::ranges::max(samples.subspan(third, samples.size() - 2 * third), {}, &Sample::amount);
  const bool grows = last.min.amount > first.max.amount &&
                     rises_twice(first.max.amount, middle.amount, last.max.amount) &&
                     lag.amount >= (lag.is_in_bytes ? kLeastGrowingBytes : kLeastGrowingMessages);
  lag.trend = grows                                ? SourceLag::Trend::kGrows
              : last.max.amount < first.min.amount ? SourceLag::Trend::kShrinks
                                                   : SourceLag::Trend::kSteady;
  // The rate is the mean slope from each sample of the first third to its counterpart in the last third.
  double change = 0;
  std::chrono::duration<double> time{};
  for (std::size_t i = 0; i < third; ++i) {
    const Sample& later = samples.last(third)[i];
    change += static_cast<double>(later.amount) - static_cast<double>(samples[i].amount);
    time += later.at - samples[i].at;
  }
  if (lag.trend != SourceLag::Trend::kSteady && time.count() > 0) lag.per_second = change / time.count();
}

}  // namespace

std::vector<SourceLag> next_lags(std::vector<SourceLag> before, const GraphReport& report, TimePoint now) {
  std::vector<SourceLag> lags;
  for (const NodeReport& node : report.nodes) {
    if (!node.lag || lags.size() == kMostLags) continue;
    SourceLag& lag = lags.emplace_back(SourceLag{node.lag->amount, node.lag->is_in_bytes, node.id, node.name});
    const auto known = std::ranges::find(before, lag.node, &SourceLag::node);
    if (known != before.end()) lag.history = std::exchange(known->history, {});
    if (lag.history.size() == kMostLagSamples) lag.history.erase(lag.history.begin());
    lag.history.push_back({now, lag.amount});
    find_trend(lag, now);
  }
  return lags;
}

std::string in_words(const SourceLag& lag) {
  if (!lag.is_in_bytes) return counted(lag.amount, "message");
  if (lag.amount >= 10 << 20) return std::to_string(lag.amount >> 20) + " MiB";
  return lag.amount >= 10 << 10 ? std::to_string(lag.amount >> 10) + " KiB" : counted(lag.amount, "byte");
}

}  // namespace penstock::scheduler
