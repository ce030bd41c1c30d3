// The receiving side of an exchange() in one shard. All shards send it elements and watermarks. This file decides whose
// elements the Exchange (exchange.hpp) delivers next, and which watermark holds for all senders together.
//
// A *letter* is a batch of encoded elements (*records*) from one shard, with that shard's watermark (letter.hpp). A
// *channel* is the sequence of letters from one sender, and positions in it count bytes. A letter is first *sent*, when
// its sender commits it to the database. This shard then *fetches* it into memory through its Mailbox, and has *taken*
// it when all its records are delivered.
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

// Has one channel from each shard. In each channel, the position that was taken (delivered) is never beyond the one
// that was fetched from the store. Only the taken position and the sender's watermarks and flags are saved, so a
// restart fetches the rest again. The class has no clock, thread or node, and is not thread-safe.
class IncomingMail {
 public:
  explicit IncomingMail(std::size_t shards) : channels_(shards) {}

  // Lets senders that have ended stop counting for the watermark. Without this call, such a sender still holds the
  // watermark back: it was only stopped, and its input continues in its next run.
  void note_finite_input() { is_finite_ = true; }

  // ---- from the mailbox ----

  // For each sender, the range of positions to fetch next. The limit `read_ahead` bounds it.
  struct Wanted {
    std::vector<std::uint64_t> from;
    std::vector<std::uint64_t> to;
  };
  Wanted wanted() const;
  // Whether the mailbox is known to have further letters for which there is room.
  bool wants_more() const;
  // These two functions take what a poll has found. They return false if a letter is missing or damaged.
  bool note_sent(std::size_t sender, std::uint64_t position);
  bool add(Letter letter);
  std::uint64_t fetched(std::size_t sender) const { return channels_[sender].fetched; }

  // ---- to the stream ----

  struct Reading {
    std::size_t sender;
    std::uint64_t signature;
    std::string_view records;  // the records of the letter that are not delivered yet
  };
  // Returns the letter to deliver next, if there is one. The sender with the smallest watermark (the *slowest*) comes
  // first. Unless `takes_all` is set, the mail of senders that are far ahead of it waits, because their elements would
  // pile up in open windows.
  std::optional<Reading> next(bool takes_all);
  // Notes that so many bytes of the sender's first letter were delivered. Finishes the letter if no record is left.
  void advance(std::size_t sender, std::size_t bytes);

  // Returns the watermark of the slowest sender, or the highest one if no sender counts any more.
  EventNanos watermark() const;
  // Returns the highest watermark that a shard is known to have passed downstream, or kUntimed while mail waits.
  // A watermark that no sender has reached does not count.
  EventNanos passed_elsewhere() const;
  // These two functions count all senders, even those that have ended.
  EventNanos lowest_watermark() const;
  EventNanos highest_watermark() const;
  // Returns the sender that holds the watermark back.
  std::optional<std::size_t> slowest() const;
  // Returns a sender whose input has not ended, or whose mail is not delivered.
  std::optional<std::size_t> open_sender() const;
  // Whether a sender is *absent*: its exchange had ended before this run began, and it has not come back.
  bool has_absent_sender() const;
  // Returns whether the sender's exchange has ended, so that it reads no more elements in its present run.
  bool has_left(std::size_t sender) const { return channels_[sender].status.has(SenderStatus::kHasLeft); }

  std::vector<std::uint64_t> taken() const;
  // These functions return bytes: the mail that was sent here and is not taken yet, and the records that were delivered
  // since the last save.
  std::uint64_t waiting() const;
  std::uint64_t unsaved() const { return unsaved_; }

  // `passed` is the last watermark that the exchange has passed downstream.
  void saves(SavedState& saved, EventNanos passed);
  // Returns a watermark from before this run, or kUntimed if max_ahead rejects its time now. Call it after loading.
  EventNanos unless_rejected(EventNanos watermark) const;

 private:
  struct Channel {
    bool is_open() const { return !status.has(SenderStatus::kHasEnded) || taken < sent; }
    bool is_absent() const { return status.has(SenderStatus::kHasLeft) && taken <= sent_at_start; }

    SenderStatus status;
    // The watermark in the last letter with the flag kHasPassed.
    EventNanos passed = kUntimed;
    std::uint64_t taken = 0;
    std::uint64_t offset = 0;  // the delivered bytes of the records of the letter at `taken`
    std::uint64_t fetched = 0;
    std::uint64_t sent = 0;
    // The value of `sent` at the first poll of this run.
    std::optional<std::uint64_t> sent_at_start;
    std::deque<std::pair<Letter, Envelope>> letters;
    // The watermarks and positions of the delivered letters that are ahead of the slowest sender.
    std::deque<std::pair<EventNanos, std::uint64_t>> ahead;
  };

  // Returns the part of a limit that each channel gets.
  std::uint64_t share_of(std::size_t limit) const { return limit / channels_.size() + 1; }

  const MailLimits limits_ = mail_limits();
  std::vector<Channel> channels_;
  std::uint64_t unsaved_ = 0;
  // The limit that max_ahead had when the state was loaded.
  EventNanos latest_accepted_ = kEndOfTime;
  bool is_finite_ = false;
};

}  // namespace penstock::detail
