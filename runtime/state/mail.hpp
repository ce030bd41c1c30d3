// exchange() sends each element to the shard that owns its key. The shards do not connect to each other. The sender
// commits its elements to the store together with its snapshot, and the receiver reads them from there. These elements
// are the *mail*. This file has the types in which runtime/exchange and the store pass mail to each other.
//
// Each exchange has a *channel* from each shard to each shard. A channel is a sequence of *letters*, which are pieces
// of encoded mail. A position in a channel counts bytes, so the difference of two positions tells how much mail waits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace penstock::detail {

// The limit is low, because the number of letters grows with the square of the number of shards.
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

// How far one shard has written its channel to each shard (`sent`), and has read its channel from each shard (`taken`).
// The number of the other shard is the index in both lists.
struct MailPositions {
  std::vector<std::uint64_t> sent;
  std::vector<std::uint64_t> taken;
};

// The part of one exchange in a snapshot. `node` is the name of the exchange. A commit may be repeated, so the store
// skips the letters before the `sent` that it has already stored. It deletes the letters to this shard that are before
// `taken`.
struct MailChanges {
  std::string node;
  MailPositions positions;
  std::vector<std::shared_ptr<const Letter>> letters;
  // The last watermark that the exchange has passed downstream, for the Readiness of the snapshot.
  std::int64_t watermark = 0;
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
