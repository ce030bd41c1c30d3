// One entry of an OffsetTracker stands for a run of messages. Each message has a token of its own, so a commit can still end
// in the middle of a run.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "runtime/connectors/kafka/runs/message_run.hpp"
#include "runtime/graph/tokens/token_run.hpp"

namespace penstock::kafka {

// Knows which messages of a run were emitted, and which of these are done. A *position* is the distance of an offset from
// the first one. Use it on the loop's thread.
class TrackedRun {
 public:
  // The state of a partition between two messages.
  struct Progress {
    std::int64_t end;        // This offset follows the last message.
    std::uint64_t messages;  // So many messages came before.
  };

  // `first` is the rank of the first token, and `before` the state of the partition before the run.
  TrackedRun(const MessageRun& messages, std::shared_ptr<detail::TokenWatcher> watcher, detail::TokenRank first,
             Progress before);

  // Notes that the messages from `first` up to `last` enter the stream, and returns a token that stands for all of them.
  Token emit(std::int64_t first, std::int64_t last) {
    emitted_ = position_of(last) + 1;
    return tokens_.token(position_of(first));
  }
  // Returns true if the tracker has dropped the messages that were not emitted. They must not be emitted any more.
  bool is_revoked() const { return is_revoked_; }

  // ---- for the tracker
  std::size_t positions() const { return positions_; }
  bool is_emitted() const { return emitted_ == positions_; }
  void revoke();
  // Looks at the tokens, and returns whether all messages are done.
  bool is_finished();
  // These return the state before the first message that was not done at the last look, and after the last message.
  Progress finished() const { return progress_at(finished_); }
  Progress whole() const { return progress_at(positions_); }
  std::size_t held_tokens() const { return tokens_.held(); }
  // Returns the offset of the token with this number, or a negative one if it belongs to another run.
  std::int64_t offset_of(std::uint64_t number) const;

 private:
  std::size_t position_of(std::int64_t offset) const { return static_cast<std::size_t>(offset - first_offset_); }
  Progress progress_at(std::size_t position) const;

  const std::int64_t first_offset_;
  const std::uint64_t first_number_;
  const Progress before_;
  std::size_t positions_;
  std::vector<std::uint16_t> with_gaps_;  // These are the positions of the messages, unless each position has one.
  const detail::TokenRun tokens_;
  std::size_t emitted_ = 0;   // The messages before this position were emitted.
  std::size_t finished_ = 0;  // Those before this one are done.
  bool is_revoked_ = false;
};

}  // namespace penstock::kafka
