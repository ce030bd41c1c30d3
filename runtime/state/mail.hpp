// The mail between shards, as a store sees it.
//
// Each exchange has a channel from each shard to each shard. A channel is a sequence of letters, and a position in it
// counts bytes. So the difference of two positions tells how much mail waits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace penstock::detail {

// The number of letters grows with the square of the number of shards.
inline constexpr std::size_t kMostExchangingShards = 64;

// A piece of one channel. The next letter of that channel begins at end().
struct Letter {
  // Each letter counts these further bytes, so that a limit of bytes also limits the number of empty letters. The
  // number is part of the format.
  static constexpr std::uint64_t kOverhead = 256;

  std::uint64_t end() const { return position + bytes.size() + kOverhead; }

  // This shard is at the other end of the channel.
  std::size_t peer = 0;
  std::uint64_t position = 0;
  std::string bytes;
};

// The positions of one shard in the channels of an exchange. Both lists have an entry for each shard.
struct MailPositions {
  std::vector<std::uint64_t> sent;
  std::vector<std::uint64_t> taken;
};

// The part of one exchange in a snapshot. A commit may be repeated, so the store adds only the letters that are not
// before its last `sent`. It deletes the letters to this shard that are before `taken`.
struct MailChanges {
  std::string node;
  MailPositions positions;
  std::vector<std::shared_ptr<const Letter>> letters;
};

// Reads the committed mail of one shard. Its functions block, and throw Unavailable in an outage. Only cancel() is
// thread-safe.
class Mailbox {
 public:
  virtual ~Mailbox() = default;

  // Returns how far each shard has sent mail to this one, and how far it has taken the mail from this one.
  virtual MailPositions look(const std::string& node) = 0;
  // Returns the letters of each sender that begin from `from` to before `to`, in the order of their positions.
  virtual std::vector<Letter> fetch(const std::string& node, const std::vector<std::uint64_t>& from,
                                    const std::vector<std::uint64_t>& to) = 0;
  // Makes present and later calls throw.
  virtual void cancel() {}
};

}  // namespace penstock::detail
