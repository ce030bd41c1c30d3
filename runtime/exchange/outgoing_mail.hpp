// The sending side of an exchange() in one shard. Elements may leave a shard only with a snapshot, so the Exchange
// (exchange.hpp) keeps them here until then. This file collects encoded elements (*records*) for each target shard, and
// *seals* them into batches called letters (letter.hpp), which the next snapshot commits to the database. A letter is
// *unread* until its target has *taken* it, which means delivered it and saved that in a snapshot.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "penstock/saved_state.hpp"
#include "runtime/exchange/letter.hpp"

namespace penstock::detail {

// Has one *channel* to each shard: a sequence of letters, in which positions count bytes. It keeps each letter until a
// snapshot with it is durable, and tells when too much mail is uncommitted or unread. The class has no clock, thread or
// node, and is not thread-safe.
class OutgoingMail {
 public:
  explicit OutgoingMail(std::size_t shards) : channels_(shards) {}

  // Returns the records of the next letter to this shard, so that the caller can append one.
  std::string& records(std::size_t target) { return channels_[target].records; }
  // Makes a letter of the records, if there are any or the status has changed.
  void seal(std::size_t target, const Envelope& envelope);
  void seal_all(const Envelope& envelope);
  // Tells each shard that this one has passed the watermark downstream. Call it right after seal_all().
  void announce_passed(EventNanos watermark);

  // Returns the position after the last sealed letter, for each target.
  std::vector<std::uint64_t> sent() const;
  // Returns the letters that are not durable yet. Each snapshot gets all of them, because the one before it may fail.
  std::vector<std::shared_ptr<const Letter>> uncommitted() const { return {letters_.begin(), letters_.end()}; }
  // Forgets the letters before these positions, because a durable snapshot has them.
  void note_committed(const std::vector<std::uint64_t>& sent);
  // Notes how far each target has taken its letters.
  void note_taken(const std::vector<std::uint64_t>& taken);

  // These functions return bytes: the mail that was sealed since the last save, and the mail that no shard has taken
  // yet.
  std::uint64_t unsaved() const { return unsaved_; }
  std::uint64_t unread() const;
  bool is_full() const;
  // Among the shards that have not taken all records, returns the one with the most unread mail.
  std::optional<std::size_t> slowest_reader() const;

  void saves(SavedState& saved);

 private:
  struct Channel {
    std::uint64_t unread() const { return sent - taken; }

    std::string records;
    SenderStatus status;  // the status in the last letter
    std::uint64_t sent = 0;
    // The position after the last letter with records. Later letters only carry a new status, such as a watermark.
    std::uint64_t end_of_records = 0;
    std::uint64_t taken = 0;
  };

  void add_letter(std::size_t target, const Envelope& envelope);

  const MailLimits limits_ = mail_limits();
  std::vector<Channel> channels_;
  std::deque<std::shared_ptr<const Letter>> letters_;
  std::uint64_t uncommitted_ = 0;
  std::uint64_t unsaved_ = 0;
};

}  // namespace penstock::detail
