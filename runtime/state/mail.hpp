// The mail between shards, as a store sees it.
//
// Each exchange has a channel from each shard to each shard. A channel is a sequence of letters, and a position in it counts bytes.
// So the difference of two positions tells how much mail waits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace penstock::detail {

// The number of letters grows with its square.
inline constexpr std::size_t kMostExchangingShards = 64;

struct Letter {
  // So that a limit of bytes also limits the number of empty letters. It is part of the format.
  static constexpr std::uint64_t kOverhead = 256;

  std::uint64_t end() const { return position + bytes.size() + kOverhead; }

  std::size_t peer = 0;  // the other end of its channel
  std::uint64_t position = 0;
  std::string bytes;
};

// Both have an entry for each shard.
struct MailPositions {
  std::vector<std::uint64_t> sent;
  std::vector<std::uint64_t> taken;
};

// The part of one exchange in a snapshot. The store adds the letters that are not before its last `sent`, because a commit may be
// repeated. It deletes the letters to this shard that are before `taken`.
struct MailChanges {
  std::string node;
  MailPositions positions;
  std::vector<std::shared_ptr<const Letter>> letters;
};

// Reads the committed mail of one shard. Its functions block, and throw Unavailable in an outage. Not thread-safe.
class Mailbox {
 public:
  virtual ~Mailbox() = default;

  // How far each shard has sent mail to this one, and has taken the mail from this one.
  virtual MailPositions look(const std::string& node) = 0;
  // The letters of each sender that begin from `from` to before `to`, in the order of their positions.
  virtual std::vector<Letter> fetch(const std::string& node, const std::vector<std::uint64_t>& from,
                                    const std::vector<std::uint64_t>& to) = 0;
  // Makes present and later calls throw. Any thread.
  virtual void cancel() {}
};

}  // namespace penstock::detail
