// Buffers the batches of elements (*letters*) that all shards send to this one through an exchange(), and chooses which
// one to deliver next. It prefers the sender that is behind in event time, so that few windows are open at once.
#include "runtime/exchange/incoming_mail.hpp"
#include "runtime/state/restore_access.hpp"

#include <algorithm>

namespace penstock::detail {

IncomingMail::Wanted IncomingMail::wanted() const {
  Wanted all;
  for (const Channel& channel : channels_) {
    all.from.push_back(channel.fetched);
    all.to.push_back(std::max(channel.fetched, channel.taken + share_of(limits_.read_ahead)));
  }
  return all;
}

bool IncomingMail::wants_more() const {
  // A channel wants more when at least half of its room is free.
  return std::ranges::any_of(channels_, [this](const Channel& channel) {
    return channel.fetched < channel.sent && channel.fetched - channel.taken <= share_of(limits_.read_ahead) / 2;
  });
}

bool IncomingMail::note_sent(std::size_t sender, std::uint64_t position) {
  Channel& channel = channels_[sender];
  if (position < channel.fetched) return false;
  channel.sent = position;
  if (!channel.sent_at_start) channel.sent_at_start = position;
  return true;
}

bool IncomingMail::add(Letter letter) {
  Channel& channel = channels_.at(letter.peer);
  const std::optional<Envelope> envelope = envelope_of(letter);
  if (!envelope || letter.position != channel.fetched) return false;
  // After a restart, the first letter must be long enough for the part that was already delivered.
  if (channel.letters.empty() && channel.offset > records_of(letter).size()) return false;
  channel.fetched = letter.end();
  channel.letters.emplace_back(std::move(letter), *envelope);
  return true;
}

// The slowest sender of an exchange never waits for its readers. But another exchange may have paused that sender's
// sources, and may wait for a sender that is ahead here. So no mail waits while the slowest sender has the flag
// kIsFull.
std::optional<IncomingMail::Reading> IncomingMail::next(bool takes_all) {
  const std::optional<std::size_t> last = slowest();
  const bool may_wait =
      !takes_all && last && !channels_[*last].status.has(SenderStatus::kHasEnded | SenderStatus::kIsFull);
  const EventNanos least = watermark();
  std::optional<std::size_t> chosen;
  for (std::size_t i = 0; i < channels_.size(); ++i) {
    Channel& channel = channels_[i];
    // Forget the delivered letters that the slowest sender has caught up with. The bytes since the first remaining one
    // are this sender's lead.
    if (channel.status.watermark <= least) channel.ahead.clear();
    while (!channel.ahead.empty() && channel.ahead.front().first <= least) channel.ahead.pop_front();
    const bool is_far_ahead =
        !channel.ahead.empty() && channel.taken - channel.ahead.front().second >= share_of(limits_.lead);
    if (channel.letters.empty() || (may_wait && is_far_ahead)) continue;
    // The smallest watermark comes first. Among equal ones, the sender with the fewest delivered bytes comes first.
    const auto turn_of = [](const Channel& each) { return std::pair(each.status.watermark, each.taken); };
    if (!chosen || turn_of(channel) < turn_of(channels_[*chosen])) chosen = i;
  }
  if (!chosen) return std::nullopt;
  const auto& [letter, envelope] = channels_[*chosen].letters.front();
  return Reading{*chosen, envelope.signature, records_of(letter).substr(channels_[*chosen].offset)};
}

EventNanos IncomingMail::unless_rejected(EventNanos watermark) const {
  return watermark > latest_accepted_ && watermark != kEndOfTime ? kUntimed : watermark;
}

void IncomingMail::advance(std::size_t sender, std::size_t bytes) {
  Channel& channel = channels_[sender];
  const auto& [letter, envelope] = channel.letters.front();
  channel.offset += bytes;
  unsaved_ += bytes;
  if (channel.offset < records_of(letter).size()) return;
  if (channel.offset > 0) channel.ahead.emplace_back(envelope.status.watermark, letter.position);
  SenderStatus status = envelope.status;
  if (letter.position < channel.sent_at_start) status.watermark = unless_rejected(status.watermark);
  if (status.has(SenderStatus::kHasPassed)) {
    channel.passed = status.watermark;
  } else {
    channel.status = status;
  }
  channel.taken = letter.end();
  channel.offset = 0;
  channel.letters.pop_front();
}

// An absent sender still counts, because it may be about to start, and to find new input.
std::optional<std::size_t> IncomingMail::slowest() const {
  std::optional<std::size_t> found;
  for (std::size_t i = 0; i < channels_.size(); ++i) {
    if (is_finite_ && !channels_[i].is_open() && !channels_[i].is_absent()) continue;
    if (!found || channels_[i].status.watermark < channels_[*found].status.watermark) found = i;
  }
  return found;
}

EventNanos IncomingMail::watermark() const {
  const std::optional<std::size_t> sender = slowest();
  return sender ? channels_[*sender].status.watermark : highest_watermark();
}

// Mail that waits here may have elements from before that watermark. Later mail has them only if they are late in the
// other shard too, because a sender commits its letters to all shards together.
EventNanos IncomingMail::passed_elsewhere() const {
  if (waiting() > 0) return kUntimed;
  // A shard passes only the watermarks of senders. One beyond all of them was dropped since, because of max_ahead.
  const EventNanos highest = highest_watermark();
  EventNanos passed = kUntimed;
  for (const Channel& channel : channels_) {
    if (channel.passed <= highest) passed = std::max(passed, channel.passed);
  }
  return passed;
}

EventNanos IncomingMail::lowest_watermark() const {
  EventNanos lowest = kEndOfTime;
  for (const Channel& channel : channels_) lowest = std::min(lowest, channel.status.watermark);
  return lowest;
}

EventNanos IncomingMail::highest_watermark() const {
  EventNanos highest = kUntimed;
  for (const Channel& channel : channels_) highest = std::max(highest, channel.status.watermark);
  return highest;
}

std::optional<std::size_t> IncomingMail::open_sender() const {
  const auto open = std::ranges::find_if(channels_, &Channel::is_open);
  return open != channels_.end() ? std::optional<std::size_t>(open - channels_.begin()) : std::nullopt;
}

bool IncomingMail::has_absent_sender() const { return std::ranges::any_of(channels_, &Channel::is_absent); }

std::vector<std::uint64_t> IncomingMail::taken() const {
  std::vector<std::uint64_t> positions(channels_.size());
  std::ranges::transform(channels_, positions.begin(), &Channel::taken);
  return positions;
}

std::uint64_t IncomingMail::waiting() const {
  std::uint64_t bytes = 0;
  for (const Channel& channel : channels_) bytes += channel.sent - channel.taken;
  return bytes;
}

void IncomingMail::saves(SavedState& saved, EventNanos passed) {
  if (saved.is_loading()) latest_accepted_ = restore_of(saved).latest_accepted_time();
  for (Channel& channel : channels_) {
    saved.numbers(channel.taken, channel.offset, channel.status.watermark, channel.status.flags);
    if (!saved.is_loading()) continue;
    channel.sent = channel.fetched = channel.taken;
    // The restore may reject a saved watermark that is too far ahead.
    channel.status.watermark = unless_rejected(restore_of(saved).unless_too_late(channel.status.watermark));
  }
  // The last fields are optional. They are saved only until the exchange has passed those watermarks too.
  const auto is_ahead = [passed](const Channel& channel) { return channel.passed > passed; };
  if (saved.is_loading() ? saved.has_more() : std::ranges::any_of(channels_, is_ahead)) {
    for (Channel& channel : channels_) {
      saved.watermark(channel.passed);
      if (saved.is_loading()) channel.passed = unless_rejected(channel.passed);
    }
  }
  unsaved_ = 0;
}

}  // namespace penstock::detail
