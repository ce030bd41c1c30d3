// Derives the progress of a run from the counters of its tokens.
#include "runtime/connectors/kafka/offsets/tracked_run.hpp"

#include <algorithm>
#include <utility>

namespace penstock::kafka {

TrackedRun::TrackedRun(const MessageRun& messages, std::shared_ptr<detail::TokenWatcher> watcher,
                       detail::TokenRank first, Progress before)
    : first_offset_(messages.front().offset),
      first_number_(first.number),
      before_(before),
      positions_(position_of(messages.back().offset) + 1),
      tokens_(std::move(watcher), first, positions_) {
  if (messages.size() == positions_) return;
  with_gaps_.reserve(messages.size());
  for (std::string_view bytes = messages.bytes(); !bytes.empty();)
    with_gaps_.push_back(static_cast<std::uint16_t>(position_of(read_message(bytes).offset)));
}

void TrackedRun::revoke() {
  is_revoked_ = true;
  positions_ = emitted_;
}

bool TrackedRun::is_finished() {
  finished_ = tokens_.first_unfinished(finished_, emitted_);
  return finished_ == positions_;
}

std::int64_t TrackedRun::offset_of(std::uint64_t number) const {
  const std::uint64_t position = number - first_number_;
  return position < positions_ ? first_offset_ + static_cast<std::int64_t>(position) : -1;
}

TrackedRun::Progress TrackedRun::progress_at(std::size_t position) const {
  const std::size_t messages =
      with_gaps_.empty()
          ? position
          : static_cast<std::size_t>(std::ranges::lower_bound(with_gaps_, position) - with_gaps_.begin());
  if (messages == 0) return before_;
  const std::size_t last = with_gaps_.empty() ? messages - 1 : with_gaps_[messages - 1];
  return {first_offset_ + static_cast<std::int64_t>(last) + 1, before_.messages + messages};
}

}  // namespace penstock::kafka
