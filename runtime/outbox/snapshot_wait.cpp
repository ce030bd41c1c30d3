#include "runtime/outbox/snapshot_wait.hpp"

#include <chrono>
#include <utility>

#include "penstock/detail/state/saving.hpp"
#include "penstock/log.hpp"

namespace penstock::detail {
namespace {

constexpr Duration kAfterDropped = std::chrono::milliseconds{250};
constexpr unsigned kMostDropped = 8;

}  // namespace

void SnapshotWait::note_save(const StateWork& work) {
  using Fate = OpenSnapshot::Fate;
  awaits_cut_ = false;
  is_further_ = std::exchange(has_seen_last_, work.snapshot->is_last());
  work.when_over([this, save = ++saves_](Fate fate) {
    over_ = save;
    is_refused_ = fate == Fate::kRefused;
    if (fate == Fate::kDurable) {
      durable_ = save;
      dropped_in_a_row_ = 0;
    } else {
      ++dropped_in_a_row_;
      not_before_ = node_.loop()->now() + kAfterDropped;
    }
    changed_();
  });
}

void SnapshotWait::ask() {
  if (awaits_cut_ || over_ < saves_ || node_.loop()->now() < not_before_) return;
  awaits_cut_ = true;
  GraphSaving& graph = node_.saving()->graph();
  has_seen_last_ ? graph.begin_further_snapshot() : graph.begin_snapshot();
}

// If the input was cut short, the flushed windows are incomplete.
bool SnapshotWait::is_forbidden() const {
  return is_refused_ || (has_seen_last_ && over_ == saves_ && node_.saving()->graph().is_cut_short());
}

bool SnapshotWait::is_hopeless() const {
  return dropped_in_a_row_ >= kMostDropped && (has_seen_last_ || node_.life()->is_interrupted());
}

void SnapshotWait::warn_of_earlier_flush() const {
  log(LogLevel::kWarning, "persist",
      "an earlier run has written its incomplete batches and windows to '" + node_.name() +
          "' at the end of its input. If the new elements belong to them, they are written in two parts");
}

}  // namespace penstock::detail
