// The format of a *letter*, which is a batch of elements that one shard sends to another through an exchange().
// OutgoingMail makes letters, the database of persist() stores them, and IncomingMail reads them. A letter has its
// records, then its Envelope, and then a checksum. The checksum covers the records, the envelope, and the letter's
// position among the letters between the two shards.
//
// A record is the time and the encoding of an element. For a partial result, it is a key, the oldest and the newest
// time, the number of elements, and the state of the aggregate. All numbers have 8 bytes. runtime/persist/state-file.md
// describes this format too.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "penstock/detail/graph/stamp.hpp"
#include "runtime/state/mail.hpp"

namespace penstock::detail {

// The watermark and the state of the sending shard. They apply once all records of the letter have been delivered.
struct SenderStatus {
  static constexpr std::uint64_t kHasEnded = 1;  // the sender's input has ended
  static constexpr std::uint64_t kHasLeft = 2;   // its exchange has ended too, so its next letter is from another run
  static constexpr std::uint64_t kIsFull = 4;    // another exchange of the sender has paused its input
  // The letter has no records, and does not change the sender's status. Its watermark is the one that the sender's
  // exchange has passed downstream.
  static constexpr std::uint64_t kHasPassed = 8;

  bool has(std::uint64_t flag) const { return (flags & flag) != 0; }
  bool operator==(const SenderStatus&) const = default;

  EventNanos watermark = kUntimed;
  std::uint64_t flags = 0;
};

// The fixed part that follows the records of a letter. It is stored as its raw bytes.
struct Envelope {
  SenderStatus status;
  std::uint64_t signature = 0;  // the checksum of the type of the records, which also tells their kind
};

// Appends the envelope and the checksum to a letter that has only its records so far.
void seal_letter(Letter& letter, const Envelope& envelope);
// Returns nothing if the letter is damaged.
std::optional<Envelope> envelope_of(const Letter& letter);
std::string_view records_of(const Letter& letter);

// The limits of the mail in bytes, for each exchange of a shard. A letter is sealed when its records reach the size
// `letter`. The sources pause when the sent mail that no snapshot has committed reaches `uncommitted`, or when the mail
// that its receivers have not delivered reaches `unread`. Tests use smaller limits.
struct MailLimits {
  std::size_t letter = std::size_t{256} << 10;
  std::size_t until_snapshot = std::size_t{16} << 20;  // mail sent or taken that causes a snapshot
  std::size_t uncommitted = std::size_t{64} << 20;
  std::size_t unread = std::size_t{256} << 20;
  std::size_t read_ahead = std::size_t{16} << 20;  // mail that is fetched, and not delivered
  std::size_t lead = std::size_t{32} << 20;        // mail that is delivered, and ahead of the watermark
};
MailLimits& mail_limits();

}  // namespace penstock::detail
