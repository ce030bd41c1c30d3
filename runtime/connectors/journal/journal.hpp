// Keeps the messages of a source with the option `durable` on the disk, from their arrival until a snapshot includes
// them. So the source can confirm a message to its sender at once, and still emit it again after a crash.
//
// The journal confirms messages when its JournalFiles have synced them. It is compiled into the library of tls/, which
// net and mqtt share.
#pragma once

#include <asio/awaitable.hpp>
#include <asio/steady_timer.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <exception>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "penstock/blocking_threads.hpp"
#include "penstock/own_node.hpp"
#include "penstock/saved_state.hpp"
#include "runtime/connectors/journal/journal_files.hpp"

namespace penstock::connectors {

// A Receiver is the network side of a durable source, from start() to stop(). It appends messages to the journal, and
// its destructor closes the connections. The journal calls it on the loop's thread.
class Receiver {
 public:
  Receiver() = default;
  virtual ~Receiver() = default;
  Receiver(const Receiver&) = delete;
  Receiver& operator=(const Receiver&) = delete;

  // Stops receiving, and calls done() after its last append(). It can still confirm messages afterwards.
  virtual void finish(std::function<void()> done) = 0;
  // The journal calls this when the source has emitted all stored messages.
  virtual void caught_up() {}
};

// Queues the messages of a Receiver, writes them on a separate thread, and emits them in order. A message is first
// written, then confirmed and emitted. The position of the source is the number of the next message to emit. The
// position is always exact, so a snapshot's barrier never waits for the source, and a full journal cannot hold up the
// snapshot that empties it. Use it on the loop's thread.
class Journal : public std::enable_shared_from_this<Journal> {
 public:
  // append() waits while this many bytes are not in a snapshot. Messages also stay in memory until they are emitted.
  static constexpr std::uint64_t kMostBytes = std::uint64_t{64} << 20U;
  // A snapshot begins whenever this many bytes were emitted since the last one.
  static constexpr std::uint64_t kSnapshotBytes = kMostBytes / 4;
  // Each message counts with this many further bytes towards the limits above.
  static constexpr std::uint64_t kBytesPerMessage = 64;

  // Says how append() treats a disk that is full or fails.
  enum class AfterFailure : std::uint8_t {
    kRefuse,  // reports the error to the receiver, which can tell the sender to try again
    kRetry,   // repeats the write until it succeeds or the source stops
  };
  // The callback of append() gets null if the messages are on the disk, and otherwise the error.
  using Written = absl::AnyInvocable<void(const std::exception_ptr& error)>;
  // Creates the Receiver at the beginning of run().
  using Open = std::function<std::unique_ptr<Receiver>()>;
  // Decodes a message, and throws Error at once if the bytes are invalid. The element is emitted when the result is
  // awaited.
  using Emit = std::function<asio::awaitable<void>(const std::string& message)>;

  // Gives the journal access to its source. The members forward to the functions of the same names in the source's
  // Emitter. The journal cannot use the Emitter itself, because that is a template.
  struct Host {
    std::string name;
    bool is_persisted;
    std::shared_ptr<Loop> loop;
    std::function<Flight()> flight;
    std::function<bool()> is_closed;
    std::function<void()> request_snapshot;
    std::function<void(std::exception_ptr)> report;
  };

  Journal(const char* kind, AfterFailure after_failure) : kind_(kind), after_failure_(after_failure) {}

  // ---- for the source ----
  // Saves or loads the journal's id and the position. Loading also reads the messages from that position on.
  void saves(SavedState& saved);
  // Runs as the coroutine of the source. When it is cancelled, it emits nothing more, but completes each append().
  asio::awaitable<void> run(Host host, Open open, Emit emit);

  // ---- for the receiver ----
  // Writes the messages, and then calls `written`. All calls that arrive during one write share the next sync.
  void append(std::vector<std::string> messages, Written written);
  // Makes run() throw the error after it has emitted the messages that are stored already.
  void fail(std::exception_ptr error);
  // Returns whether messages are on the disk that have not been emitted yet.
  bool has_backlog() const { return !backlog_.empty(); }

 private:
  // An entry holds the arguments of one call of append().
  struct Entry {
    std::vector<std::string> messages;
    Written written;
  };
  struct Run;

  static std::uint64_t weight_of(const std::string& message) { return message.size() + kBytesPerMessage; }
  void load(const std::string& state_file);
  void save(SavedState& saved);
  asio::awaitable<void> emit_all(Run& run, Receiver& receiver, const Emit& emit);
  void note_emitted(Run& run);
  void write_next();
  void wrote(std::vector<std::string> messages, std::size_t entries, const std::exception_ptr& error);
  void retry_later(std::vector<std::string> messages, std::size_t entries);

  const char* const kind_;
  const AfterFailure after_failure_;
  std::string id_ = JournalFiles::new_id();
  std::uint64_t position_ = 0;
  bool has_saved_ = false;  // a snapshot of this process has included the journal, and so opens its files
  std::shared_ptr<JournalFiles> files_;
  std::deque<std::string> backlog_;  // on the disk, but not emitted
  // The following totals count from the call of persist() on.
  std::uint64_t written_bytes_ = 0;
  std::uint64_t emitted_bytes_ = 0;
  std::uint64_t cut_bytes_ = 0;    // emitted_bytes_ when the last snapshot began or was requested
  std::uint64_t saved_bytes_ = 0;  // emitted_bytes_ of the last snapshot that is on the disk
  Run* run_ = nullptr;             // null unless run() is in progress
  const BlockingThreads thread_;
};

}  // namespace penstock::connectors
