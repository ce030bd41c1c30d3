// Makes the markers that a sink commits with its rows. After a failure or a restart, it compares the destination's last
// marker with them, to learn which transactions have arrived.
#include "runtime/outbox/marker.hpp"

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>

#include "penstock/error.hpp"
#include "penstock/log.hpp"
#include "runtime/state/random_id.hpp"
#include "runtime/state/snapshot_access.hpp"
#include "runtime/state/state_context.hpp"
#include "runtime/state/state_spec.hpp"

namespace penstock::detail {

std::string Markers::next(std::uint64_t time) {
  std::string tag = random_id(16);
  // The time and a hyphen overwrite the start of the random tag.
  *std::to_chars(tag.data(), &tag.back(), time, kTimeBase).ptr = '-';
  return id_ + ":" + std::to_string(++last_number_) + ":" + tag;
}

std::uint64_t Markers::time_in(std::string_view marker) {
  const std::string_view tag = marker.substr(marker.rfind(':') + 1);
  std::uint64_t time = 0;
  if (tag.find('-') != std::string_view::npos) std::from_chars(tag.data(), tag.data() + tag.size(), time, kTimeBase);
  return time;
}

std::uint64_t Markers::number_in(std::string_view marker) {
  marker.remove_prefix(marker.find(':') + 1);
  std::uint64_t number = 0;
  std::from_chars(marker.data(), marker.data() + marker.size(), number);
  return number;
}

std::string Markers::Receipt::get() {
  const MutexLock lock(mutex);
  return marker;
}

void Markers::has_arrived(std::string marker) {
  const MutexLock lock(receipt_->mutex);
  receipt_->marker = arrived_ = std::move(marker);
}

std::size_t Markers::compare(const std::string& found, std::span<const std::string_view> waiting, bool is_in_doubt,
                             const std::string& node) {
  const bool takes_over = std::exchange(takes_over_, false);
  // If markers expire and none is known to have arrived, an empty answer cannot tell whether the last run has written
  // its rows.
  if (std::exchange(is_loaded_, false) && may_expire_ && is_in_doubt && found.empty() && arrived_.empty()) {
    log(LogLevel::kWarning, "persist",
        "the destination of '" + node + "' has no marker, so the rows that the last run has left are written now. " +
            "If that run has written them, and its marker has expired since, they are there twice");
  }
  // In the usual cases, the destination has the last known marker, or that of a waiting transaction. That transaction
  // and all before it have then arrived.
  if (found == arrived_) return 0;
  if (const auto last = std::ranges::find(waiting, found); last != waiting.end())
    return static_cast<std::size_t>(last - waiting.begin()) + 1;
  // Any other marker is accepted in two cases: the program has forgotten the state that wrote it, or ours has expired.
  const bool is_foreign = !found.empty() && !found.starts_with(id_ + ":");
  const bool has_expired = may_expire_ && found.empty() && !is_in_doubt;
  if (has_expired) {
    log(LogLevel::kWarning, "persist",
        "the destination of '" + node + "' has lost its marker. If it has lost rows too, they are not written again");
  }
  if ((is_foreign && takes_over) || has_expired) {
    arrived_ = found;
    return 0;
  }
  // Otherwise the destination and the state do not fit. It belongs to another state, or is behind this one, or ahead of
  // it.
  const std::string forget = "persist() with {.forget = {\"" + node + "\"}}";
  if (is_foreign) {
    throw Error("the destination of '" + node + "' has the marker of another state file. Stop the other program, " +
                "or put its state file back. To start again and accept duplicates, call " + forget);
  }
  if (number_in(found) < number_in(arrived_)) {
    throw Error("the destination of '" + node + "' " +
                (found.empty() ? "has lost its marker" : "is older than the state file") +
                ", so rows may be missing there. Put its data back. To go on without these rows and those in the "
                "outbox, call " +
                forget + ". To write all rows again, use that option and also remove the state file and all output");
  }
  throw Error("the destination of '" + node +
              "' has rows that the state file does not know. The file is a savepoint, " +
              "or a copy of it was used. Put the newest one back. To accept duplicates, call " + forget);
}

// Saves arrived_, and lets the snapshot replace it if a later marker arrives before the program exits.
void Markers::save_with_amendment(const SnapshotAccess& snapshot) const {
  snapshot.amendable_text(arrived_, [receipt = receipt_, known = receipt_->get()]() -> std::optional<std::string> {
    std::string marker = receipt->get();
    if (marker == known) return std::nullopt;
    return marker;
  });
}

void Markers::delay_reshard_until(SavedState& saved, const std::string& marker) const {
  if (!saved.is_saving()) return;
  snapshot_of(saved).delay_reshard_until("has rows to write",
                                         [receipt = receipt_, marker] { return receipt->get() == marker; });
}

void Markers::saves(SavedState& saved) {
  const StateContext& context = context_of(saved);
  is_loaded_ = is_loaded_ || saved.is_loading();
  // The first save of a new state chooses the ID. If that state replaces an earlier one, the destination may still have
  // the earlier marker.
  if (saved.is_saving() && id_.empty()) {
    id_ = random_id(32);
    takes_over_ = context.is_forgotten || context.is_new_shard;
    if (takes_over_ && !starts_afresh_ && !context.is_new_shard) {
      log(LogLevel::kWarning, "persist",
          "'" + context.node->name() +
              "' is forgotten. If rows were waiting in its outbox, they are lost, unless the sources emit them again");
    }
  }
  // In the call in which persist() learns about the node, this sets what a fresh start does with the sink's output.
  if (StateSpec* const spec = spec_of(saved)) {
    spec->remove_output = [this, &node = *context.node](SavedState* /*old*/) {
      starts_afresh_ = true;
      log(LogLevel::kWarning, "persist",
          "a fresh start removes only files. The destination of '" + node.name() +
              "' keeps the rows of earlier runs, unless you have emptied it");
    };
  }
  saved.text(id_);
  saved.numbers(last_number_);
  // No snapshot may follow this one, and the destination may delete its marker before the next run. So the state must
  // also learn of the markers that arrive after this save.
  if (may_expire_ && saved.is_saving() && (snapshot_of(saved).is_last() || context.node->life()->is_interrupted())) {
    save_with_amendment(snapshot_of(saved));
  } else {
    saved.text(arrived_);
  }
  takes_over_ = saved.flag(takes_over_);
}

}  // namespace penstock::detail
