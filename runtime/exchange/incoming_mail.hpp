// The channels from all shards of an exchange to one shard. It decides which letter comes next, and what the watermark is.
// It has no clock, thread or node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "penstock/saved_state.hpp"
#include "runtime/exchange/letter.hpp"

namespace penstock::detail {

class IncomingMail {
 public:
  explicit IncomingMail(std::size_t shards) : channels_(shards) {}

  // Without it, a sender that has ended still holds the watermark back: it was only stopped, and its input goes on.
  void note_finite_input() { is_finite_ = true; }

  // ---- from the mailbox ----

  // The positions of the letters for which there is room.
  struct Wanted {
    std::vector<std::uint64_t> from;
    std::vector<std::uint64_t> to;
  };
  Wanted wanted() const;
  // Whether the mailbox is known to have such letters.
  bool wants_more() const;
  // These return false if a letter is missing or damaged.
  bool note_sent(std::size_t sender, std::uint64_t position);
  bool add(Letter letter);
  std::uint64_t fetched(std::size_t sender) const { return channels_[sender].fetched; }

  // ---- to the stream ----

  struct Reading {
    std::size_t sender;
    std::uint64_t signature;
    std::string_view records;  // that are not delivered yet
  };
  // The slowest sender comes first. The mail of those that are far ahead of it waits, unless `takes_all`.
  std::optional<Reading> next(bool takes_all);
  // Finishes the letter if no record is left.
  void advance(std::size_t sender, std::size_t bytes);

  EventNanos watermark() const;
  EventNanos highest_watermark() const;
  // The sender that holds the watermark back.
  std::optional<std::size_t> slowest() const;
  // A sender whose input has not ended, or whose mail is not delivered.
  std::optional<std::size_t> open_sender() const;
  // Whether a sender has left before this run began, and has not come back.
  bool has_absent_sender() const;
  bool has_left(std::size_t sender) const { return channels_[sender].status.has(SenderStatus::kHasLeft); }

  std::vector<std::uint64_t> taken() const;
  // In bytes.
  std::uint64_t waiting() const;
  std::uint64_t unsaved() const { return unsaved_; }

  void saves(SavedState& saved);

 private:
  struct Channel {
    bool is_open() const { return !status.has(SenderStatus::kHasEnded) || taken < sent; }
    bool is_absent() const { return status.has(SenderStatus::kHasLeft) && taken <= sent_at_start; }

    SenderStatus status;
    std::uint64_t taken = 0;
    std::uint64_t offset = 0;  // in the records of the letter at `taken`
    std::uint64_t fetched = 0;
    std::uint64_t sent = 0;
    std::optional<std::uint64_t> sent_at_start;
    std::deque<std::pair<Letter, Envelope>> letters;
    // The watermarks and positions of the delivered letters that are ahead of the slowest sender.
    std::deque<std::pair<EventNanos, std::uint64_t>> ahead;
  };

  std::uint64_t share_of(std::size_t limit) const { return limit / channels_.size() + 1; }

  const MailLimits limits_ = mail_limits();
  std::vector<Channel> channels_;
  std::uint64_t unsaved_ = 0;
  bool is_finite_ = false;
};

}  // namespace penstock::detail
