// The bytes of a letter: its records, its Envelope, and a checksum of its position and both.
//
// A record is the time and the encoding of an element. For a partial result, it is a key, the oldest and the newest time, the number of
// elements, and the state of the aggregate. All numbers have 8 bytes. docs/state-file.md has the same.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "penstock/detail/graph/stamp.hpp"
#include "runtime/state/mail.hpp"

namespace penstock::detail {

// Of a sender, after the records of its letter.
struct SenderStatus {
  static constexpr std::uint64_t kHasEnded = 1;  // its input
  static constexpr std::uint64_t kHasLeft = 2;   // its exchange has ended too, so its next letter is of another run
  static constexpr std::uint64_t kIsFull = 4;    // another of its exchanges has paused its input

  bool has(std::uint64_t flag) const { return (flags & flag) != 0; }
  bool operator==(const SenderStatus&) const = default;

  EventNanos watermark = kUntimed;
  std::uint64_t flags = 0;
};

struct Envelope {
  SenderStatus status;
  std::uint64_t signature = 0;  // the checksum of the type of the records, which also tells their kind
};

// The letter has only its records so far.
void seal_letter(Letter& letter, const Envelope& envelope);
// Returns nothing if the letter is damaged.
std::optional<Envelope> envelope_of(const Letter& letter);
std::string_view records_of(const Letter& letter);

// In bytes, for each exchange of a shard. Tests use smaller ones.
struct MailLimits {
  std::size_t letter = std::size_t{256} << 10;
  std::size_t until_snapshot = std::size_t{16} << 20;  // sent or taken since the last one
  std::size_t uncommitted = std::size_t{64} << 20;
  std::size_t unread = std::size_t{256} << 20;
  std::size_t read_ahead = std::size_t{16} << 20;  // fetched, and not delivered
  std::size_t lead = std::size_t{32} << 20;        // delivered, and ahead of the watermark
};
MailLimits& mail_limits();

}  // namespace penstock::detail
