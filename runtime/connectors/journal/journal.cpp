// Stores the messages of a durable source on the disk before they are confirmed, and emits them from there, so that a
// crash loses none. The *backlog* is the messages that are stored but not emitted yet.
//
// A message takes this path. append() puts it into Run::queue. write_next() passes it to the thread that writes.
// wrote() moves it to the backlog, and calls the receiver's callback, which confirms it. emit_all() emits it. After the
// next snapshot, JournalFiles::release() may remove it from the disk.
#include "runtime/connectors/journal/journal.hpp"

#include <algorithm>
#include <asio/cancellation_state.hpp>
#include <asio/error.hpp>
#include <asio/redirect_error.hpp>
#include <asio/this_coro.hpp>
#include <asio/use_awaitable.hpp>
#include <filesystem>
#include <iterator>
#include <optional>
#include <system_error>
#include <utility>

#include "penstock/error.hpp"
#include "penstock/log.hpp"
#include "penstock/reconnect.hpp"
#include "runtime/state/journal_folder.hpp"

namespace penstock::connectors {

// Holds the state of one call of run(). It lives in the coroutine, so that it is destroyed with the loop. Journal::run_
// points to it while it exists.
struct Journal::Run {
  Run(Journal& of, Host source)
      : journal(of), host(std::move(source)), wake(host.loop->executor(), asio::steady_timer::time_point::max()) {
    journal.run_ = this;
  }
  ~Run() { journal.run_ = nullptr; }
  Run(const Run&) = delete;
  Run& operator=(const Run&) = delete;

  // Waits until `wake` is cancelled. That timer never expires, and serves as the coroutine's condition variable.
  asio::awaitable<void> changed() {
    std::error_code ignored;
    co_await wake.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
  }

  Journal& journal;
  const Host host;
  asio::steady_timer wake;
  std::deque<Entry> queue;       // includes the entries that are being written; the receiver limits it
  std::optional<Flight> flight;  // makes drain() wait for confirmed messages
  std::exception_ptr error;      // from fail()
  detail::Backoff backoff{ReconnectOptions{.longest_pause = detail::kLongestDiskPause}};
  bool is_writing = false;
  bool is_pausing = false;        // a failed write waits for its retry
  bool is_failing = false;        // the last write has failed
  bool is_finishing = false;      // the source stops: it emits nothing more, but still writes
  bool has_received_all = false;  // the receiver has made its last call of append()
};

void Journal::saves(SavedState& saved) {
  saved.text(id_);
  saved.index(position_);
  if (saved.is_loading()) {
    saved.require(detail::is_journal_id(id_));
    load(saved.state_file());
  } else if (saved.is_saving()) {
    save(saved);
  }
}

void Journal::load(const std::string& state_file) {
  files_ = std::make_shared<JournalFiles>(std::filesystem::path(detail::folder_of_journals(state_file)) / id_);
  backlog_ = files_->read(position_);
  for (const std::string& message : backlog_) written_bytes_ += weight_of(message);
}

// Takes part in a snapshot. The files are opened and released on the thread that writes the snapshot. So when the
// user's call of save() returns, the files with only saved messages have been removed already.
void Journal::save(SavedState& saved) {
  if (!std::exchange(has_saved_, true)) {
    const std::filesystem::path journals = detail::folder_of_journals(saved.state_file());
    if (!files_) files_ = std::make_shared<JournalFiles>(journals / id_);
    saved.before_commit([files = files_] { files->open(); });
  }
  saved.after_commit([files = files_, position = position_] { files->release(position); });
  cut_bytes_ = emitted_bytes_;
  // Once the snapshot is saved, its messages no longer count towards kMostBytes, so writes that wait can continue.
  saved.when_durable([this, bytes = emitted_bytes_] {
    saved_bytes_ = std::max(saved_bytes_, bytes);
    write_next();
  });
}

asio::awaitable<void> Journal::run(Host host, Open open, Emit emit) {
  if (!host.is_persisted) {
    throw Error(std::string(kind_) +
                "(): the option durable needs persist(), because the journal is beside the state file. Call persist() "
                "before start(), or remove the option");
  }
  Run run(*this, std::move(host));
  if (has_backlog()) run.flight.emplace(run.host.flight());
  const std::unique_ptr<Receiver> receiver = open();
  std::exception_ptr cause;
  try {
    co_await emit_all(run, *receiver, emit);
  } catch (...) {
    cause = std::current_exception();
  }
  // The source was stopped or has failed. Before it ends, it stores everything that the receiver has read.
  co_await asio::this_coro::reset_cancellation_state(asio::disable_cancellation());
  run.is_finishing = true;
  receiver->finish([&run] {
    run.has_received_all = true;
    run.wake.cancel();
  });
  write_next();
  while (!run.has_received_all || !run.queue.empty()) co_await run.changed();
  std::rethrow_exception(cause);
}

// Emits the backlog, and waits for further messages. This coroutine ends only with an exception.
asio::awaitable<void> Journal::emit_all(Run& run, Receiver& receiver, const Emit& emit) {
  const asio::cancellation_state state = co_await asio::this_coro::cancellation_state;
  for (;;) {
    // If the source is cancelled or closed, emit() would throw before the element leaves, but after the position has
    // moved.
    if (state.cancelled() != asio::cancellation_type::none || run.host.is_closed())
      throw std::system_error(asio::error::operation_aborted);
    if (has_backlog()) {
      asio::awaitable<void> delivered = emit(backlog_.front());
      note_emitted(run);
      co_await std::move(delivered);
      continue;
    }
    if (run.error) std::rethrow_exception(run.error);
    // All stored messages are emitted, so drain() need not wait any longer. Sleep until a write or an error comes.
    run.flight.reset();
    receiver.caught_up();
    co_await run.changed();
  }
}

// Moves the position past the first message of the backlog, and requests a snapshot after each kSnapshotBytes.
void Journal::note_emitted(Run& run) {
  emitted_bytes_ += weight_of(backlog_.front());
  backlog_.pop_front();
  ++position_;
  if (emitted_bytes_ - cut_bytes_ < kSnapshotBytes) return;
  cut_bytes_ = emitted_bytes_;
  run.host.request_snapshot();
}

void Journal::fail(std::exception_ptr error) {
  run_->error = std::move(error);
  run_->wake.cancel();
}

void Journal::append(std::vector<std::string> messages, Written written) {
  run_->queue.push_back({std::move(messages), std::move(written)});
  write_next();
}

// Starts one write for the queued entries that fit under kMostBytes. A source that stops ignores that limit, because it
// has read these messages already.
void Journal::write_next() {
  if (run_ == nullptr || run_->is_writing || (run_->is_pausing && !run_->is_finishing)) return;
  const auto messages = std::make_shared<std::vector<std::string>>();
  std::size_t entries = 0;
  std::uint64_t bytes = 0;
  for (Entry& entry : run_->queue) {
    const bool is_full = written_bytes_ - saved_bytes_ + bytes >= kMostBytes && !run_->is_finishing;
    if (is_full || bytes >= JournalFiles::kSegmentBytes) break;
    for (std::string& message : entry.messages) {
      bytes += weight_of(message);
      messages->push_back(std::move(message));
    }
    ++entries;
  }
  if (entries == 0) return;
  run_->is_writing = true;
  thread_.post(
      run_->host.loop, [files = files_, messages] { files->append(*messages); },
      [weak = weak_from_this(), messages, entries](const std::exception_ptr& error) {
        const auto self = weak.lock();
        if (self && self->run_ != nullptr) self->wrote(std::move(*messages), entries, error);
      });
}

// Handles the result of a write that had the first `entries` entries of the queue.
void Journal::wrote(std::vector<std::string> messages, std::size_t entries, const std::exception_ptr& error) {
  Run& run = *run_;
  run.is_writing = false;
  // Report only the first failure of a series, and its end.
  const bool was_failing = std::exchange(run.is_failing, error != nullptr);
  if (error && !was_failing) run.host.report(error);
  if (!error && was_failing) detail::log(LogLevel::kInfo, run.host.name, "the journal works again");
  if (error && after_failure_ == AfterFailure::kRetry && !run.is_finishing)
    return retry_later(std::move(messages), entries);
  if (!error) {
    // The messages are safe, so they join the backlog. connected() tells the backoff that the failures are over.
    run.backoff.connected();
    for (std::string& message : messages) {
      written_bytes_ += weight_of(message);
      backlog_.push_back(std::move(message));
    }
    if (!run.flight) run.flight.emplace(run.host.flight());
  }
  // Tell the receiver the result. The entries leave the queue first, because their callbacks may call append().
  const auto end = run.queue.begin() + static_cast<std::ptrdiff_t>(entries);
  std::vector<Entry> over(std::make_move_iterator(run.queue.begin()), std::make_move_iterator(end));
  run.queue.erase(run.queue.begin(), end);
  for (Entry& entry : over) entry.written(error);
  write_next();
  run.wake.cancel();
}

// Puts the messages of a failed write back into their entries, and writes them again after a pause.
void Journal::retry_later(std::vector<std::string> messages, std::size_t entries) {
  auto next = messages.begin();
  for (std::size_t i = 0; i < entries; ++i) {
    for (std::string& message : run_->queue[i].messages) message = std::move(*next++);
  }
  run_->is_pausing = true;
  run_->host.loop->call_at(run_->host.loop->now() + run_->backoff.next(), [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (!self || self->run_ == nullptr) return;
    self->run_->is_pausing = false;
    self->write_next();
  });
}

}  // namespace penstock::connectors
