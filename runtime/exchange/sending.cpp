// The half of an Exchange (exchange.hpp) that sends elements to the shards of their keys. It collects encoded elements
// (*records*) for each shard, and *seals* them into batches called letters, which the next snapshot commits. If the
// exchange *folds*, it aggregates elements for the window after it, and the records are these partial results.
//
// The exchange is *full* while too many bytes of letters are uncommitted, or unread by their shards. This file then
// pauses the input.
#include <algorithm>
#include <utility>

#include "runtime/exchange/exchange.hpp"

namespace penstock::detail {

void Exchange::post(std::size_t target, absl::FunctionRef<void(std::string&)> write) {
  std::string& records = outgoing_.records(target);
  const std::size_t before = records.size();
  try {
    write(records);
  } catch (...) {
    records.resize(before);
    throw;
  }
  if (records.size() < limits_.letter) [[likely]]
    return;
  // No watermark and no end may overtake a partial result that is not sent yet. So this letter announces no end, and if
  // the exchange folds, it has only the watermark from before those results.
  outgoing_.seal(target, {{node_.may_fold_ ? folded_since_ : node_.watermark_},
                          writes_partials_ ? partial_signature_.value_or(0) : element_signature_});
  // seal_everything() is running, and the checks below must wait until it has finished.
  if (writes_partials_) return;
  if (outgoing_.unsaved() >= limits_.until_snapshot) ask_for_snapshot();
  limit_input();
}

void Exchange::send_partials() {
  seal_everything();
  if (outgoing_.unsaved() >= limits_.until_snapshot) ask_for_snapshot();
  limit_input();
}

// Returns the status for the next letters. After a signal, the input does not count as ended, because the next run may
// find more. The status also tells whether another exchange is full, which may have paused the same sources.
SenderStatus Exchange::status() const {
  if (has_left_ || (has_input_ended_ && !node_.life()->is_interrupted()))
    return {node_.watermark_, SenderStatus::kHasEnded | (has_left_ ? SenderStatus::kHasLeft : 0)};
  const auto pauses_this = [this](const Exchange* other) { return other != this && other->is_full_; };
  return {node_.watermark_, std::ranges::any_of(all_, pauses_this) ? SenderStatus::kIsFull : 0};
}

// Seals all records and partial results, and tells each shard the present status.
void Exchange::seal_everything() {
  if (!node_.may_fold_) return outgoing_.seal_all({status(), element_signature_});
  try {
    // A letter has only one kind of record. So the single elements are sealed first, with the watermark from before the
    // partial results. The present status travels only with the last letters.
    for (std::size_t target = 0; target < node_.shards_; ++target) {
      if (!outgoing_.records(target).empty()) outgoing_.seal(target, {{folded_since_}, element_signature_});
    }
    writes_partials_ = true;
    node_.partials_->send();
    outgoing_.seal_all({status(), partial_signature_.value_or(0)});
    writes_partials_ = false;
    folded_since_ = node_.watermark_;
  } catch (...) {  // another attempt would send some partial results twice
    if (node_.snapshotter() != nullptr) fail(std::current_exception());
    throw;
  }
}

// The number of shards can change only when all shards have passed the same watermark. The senders' watermarks usually
// lead to that. But this shard may have left out a sender whose input had ended, which counts again after its restart.
// The other shards then need this announcement to catch up.
void Exchange::announce_passed_watermark() {
  if (is_draining() && passed_ > std::max(announced_, incoming_.lowest_watermark()))
    outgoing_.announce_passed(announced_ = passed_);
}

// Pauses or resumes the sources, emits and earlier exchanges when the outgoing mail becomes full or has room again.
void Exchange::limit_input() {
  const bool is_full = outgoing_.is_full() && !has_input_ended_ && !has_ended_ && !is_stopping();
  if (std::exchange(is_full_, is_full) == is_full) return;
  node_.holds_emits_ = is_full && takes_emits_;
  for (const auto& throttle : own_throttles_) {
    if (is_full) {
      throttle->pause();
    } else {
      throttle->resume();
    }
  }
  for (Exchange* const feeder : feeders_) {
    feeder->full_successors_ += is_full ? 1 : -1;
    feeder->step_soon();
  }
  if (is_full) return ask_for_snapshot();
  // Destroying the held deliveries lets their calls of emit() return.
  const std::vector<Delivery> released = std::exchange(held_emits_, {});  // an emit that ends may emit again
}

// Resumes the paused sources and pauses them again at once, if a snapshot waits for its barrier. A paused source may
// have to report its position before the barrier can start. The function also releases the waiting calls of emit(),
// because the barrier may be in a queue behind one of them.
void Exchange::let_barrier_in() {
  if (!is_full_ || !snapshots().waits_for_barriers()) return;
  for (Exchange* const each : all_) {
    if (each->is_full_) std::ranges::for_each(each->own_throttles_, &SourceThrottle::resume);
  }
  for (Exchange* const each : all_) {
    if (each->is_full_) std::ranges::for_each(each->own_throttles_, &SourceThrottle::pause);
  }
  const std::vector<Delivery> released = std::exchange(held_emits_, {});
}

}  // namespace penstock::detail
