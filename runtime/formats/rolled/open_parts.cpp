// Finds the open file of each row, for a sink that writes many files. It also decides when a file is complete: when the
// watermark has passed its period, or when no row of that period has come for a while.
#include "runtime/formats/rolled/open_parts.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace penstock::detail::rolling {
namespace {

// While rows arrive out of order, a period waits kDisorderMargin times as long as the longest recent pause after which
// rows have returned. The next two constants limit the waits, as multiples of the option idle.
constexpr int kDisorderMargin = 4;
constexpr int kMostIdlesInDisorder = 120;
constexpr int kMostIdlesAfterReopening = 12;
constexpr std::size_t kMostIdlePeriods = 10'000;  // the most entries of times_idle_
// A period counts as the present one this long before its start, because the clock of a source may be ahead.
constexpr std::int64_t kClockSkewSeconds = 60;
// A search for idle periods visits all of them, so each open period adds this pause before the next search.
constexpr Duration kSearchPausePerPeriod = std::chrono::microseconds{10};

}  // namespace

Part* OpenParts::find(const RowLabel& label) {
  last_row_ = clock_;
  const std::int64_t previous = std::exchange(recent_time_, label.seconds);
  // Consecutive rows are mostly of one period, which saves the search.
  if (recent_ == nullptr || !recent_->period.contains(label.seconds)) {
    const auto found = periods_.upper_bound(label.seconds);
    if (found == periods_.end() || !found->second.period.contains(label.seconds)) return nullptr;
    recent_ = &found->second;
  }
  if (previous >= recent_->period.end) note_return(*recent_);
  recent_->last_row = clock_;
  const auto part = recent_->parts.find(label.keys);
  return part == recent_->parts.end() ? nullptr : part->second;
}

// Notes that a row has returned to an earlier period than that of the row before it.
void OpenParts::note_return(const OpenPeriod& to) {
  const Duration pause = clock_ - to.last_row;
  if (pause >= disorder_ / 2) disorder_seen_ = clock_;
  disorder_ = std::max(disorder_, pause);
}

bool OpenParts::add(Part& part) {
  OpenPeriod& open = periods_.try_emplace(part.period.end, OpenPeriod{part.period, clock_}).first->second;
  return open.parts.emplace(part.keys, &part).second && by_age_.emplace(part.id, &part).second;
}

void OpenParts::remove(const Part& part) {
  if (by_age_.erase(part.id) == 0) return;
  auto& parts = periods_.at(part.period.end).parts;
  parts.erase(part.keys);
  if (parts.empty()) periods_.erase(part.period.end);
  recent_ = nullptr;
}

std::vector<Part*> OpenParts::on_watermark(std::int64_t seconds) {
  std::vector<Part*> complete;
  if (seconds <= watermark_) return complete;
  for (auto open = periods_.upper_bound(watermark_); open != periods_.end() && open->first <= seconds; ++open) {
    for (const auto& [keys, part] : open->second.parts) complete.push_back(part);
  }
  watermark_ = seconds;
  return complete;
}

// A period waits longer while rows arrive out of order, and after it has been idle before. Otherwise it would get many
// small files.
bool OpenParts::is_idle(const OpenPeriod& open, std::int64_t present) const {
  const Duration pause = clock_ - open.last_row;
  if (pause <= idle_) return false;
  const auto [start, end] = open.period;
  // The period of the wall clock stays open, unless the rows have already moved on to a later one.
  const bool is_present = end != Period().end && start - kClockSkewSeconds <= present &&
                          present < end + std::chrono::ceil<std::chrono::seconds>(idle_).count();
  if (is_present && recent_time_ < end) return false;
  // While other rows still arrive, unsorted rows may return to this period after a pause like the recent ones.
  if (!is_quiet() && pause <= kDisorderMargin * disorder_ && pause / kMostIdlesInDisorder <= idle_) return false;
  // A period that was closed as idle n times waits n + 1 times as long. These tests divide the pause, because a
  // multiple of idle_ might overflow.
  const auto before = times_idle_.find(end);
  return before == times_idle_.end() || pause / (before->second + 1) > idle_;
}

std::vector<Part*> OpenParts::on_time(Duration passed, std::int64_t present) {
  std::vector<Part*> complete;
  clock_ += passed;
  if (clock_ < next_search_) return complete;
  next_search_ = clock_ + kSearchPausePerPeriod * std::ssize(periods_);
  // The disorder is forgotten when no similar pause has occurred for a while.
  if (clock_ - disorder_seen_ > kDisorderMargin * disorder_ + idle_) disorder_ = {};
  for (const auto& [end, open] : periods_) {
    if (!is_idle(open, present)) continue;
    for (const auto& [keys, part] : open.parts) complete.push_back(part);
    if (times_idle_.size() >= kMostIdlePeriods) times_idle_.erase(times_idle_.begin());
    int& times = times_idle_[end];
    times = std::min(times + 1, kMostIdlesAfterReopening - 1);
  }
  return complete;
}

}  // namespace penstock::detail::rolling
