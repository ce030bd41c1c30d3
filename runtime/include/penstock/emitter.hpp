// Emitter<T>: emits the elements of a source that is a coroutine.
//
// from_coroutine() passes an Emitter to the coroutine. See sources/from_coroutine.hpp for an example.
//
// Errors: stop(), destroy() and close() of the source cancel the coroutine. Its current co_await and all later ones
// throw std::system_error with the code operation_aborted. Do not catch this exception, so that destructors can close
// files and connections. With persist(), a coroutine that has a position may emit up to 65,536 more elements after
// stop(), to reach its next position().
//
// Thread safety: use an Emitter only inside its coroutine, on the loop's thread. Only flight() may be called from any
// thread.
#pragma once

#include <cstdint>
#include <exception>
#include <memory>
#include <string>
#include <utility>

#include "penstock/detail/asio.hpp"
#include "penstock/detail/codec/encoding.hpp"
#include "penstock/detail/graph/graph.hpp"
#include "penstock/detail/graph/partitions.hpp"
#include "penstock/detail/graph/source_progress.hpp"
#include "penstock/detail/loop/coroutine.hpp"
#include "penstock/detail/qt_check.hpp"
#include "penstock/error.hpp"
#include "penstock/loop.hpp"
#include "penstock/token.hpp"

namespace penstock {
namespace detail {
template <class T>
class CoroutineSource;
}

// A part of a source that has its own order, such as a partition of a topic. Emitter::add_partition() returns it.
struct SourcePartition {
  // Unique in the process.
  std::uint64_t id = 0;
};

// Emits the elements of a source that is a coroutine. Valid only inside that coroutine.
template <class T>
class Emitter {
 public:
  explicit Emitter(detail::CoroutineSource<T>& source) : source_(&source) {}

  // Emits an element and waits until it has been delivered. If a node downstream fails, the graph's error handler and
  // the next drain() get the exception, not the coroutine. If stop() interrupts the wait, the element is still
  // delivered.
  asio::awaitable<void> emit(T value, Token token = {}) const {
    return source_->emit(std::move(value), std::move(token));
  }

  // Adds a partition. event_time() advances its watermark with the slowest one, also before that has an element. So add all
  // partitions before the first emit(). A snapshot knows a partition by its name. It exists until it is removed or the
  // coroutine starts again. Throws Error without CoroutineOptions::partitioned.
  SourcePartition add_partition(std::string name) const { return {source_->add_partition(std::move(name))}; }
  // Removes a partition, which then no longer holds the watermark back.
  void remove_partition(SourcePartition partition) const { source_->own_partitions().remove(partition.id); }
  // Says which partition the next elements are from.
  void use_partition(SourcePartition partition) const { source_->set_partition(partition.id); }
  // Says whether all that the partition has was emitted. At first, it is not. idle_after and any_order of event_time() wait for it.
  void set_caught_up(SourcePartition partition, bool is_caught_up) const {
    source_->own_partitions().set_caught_up(partition.id, is_caught_up);
  }
  // The same for a source without partitions. If it is false before the first co_await, look_up() and any_order wait until it is true.
  void set_caught_up(bool is_caught_up) const { source_->set_is_behind(!is_caught_up); }

  // Whether all elements of the source become rows of look_up(), and nothing else.
  bool only_feeds_tables() const { return source_->only_feeds_tables(); }
  // Begins to read a whole table, for the first time or again. If the reading fails, just begin again. Throws Error if the source
  // has partitions.
  void begin_refresh() const { source_->begin_refresh(); }
  // Call it for each row of the table, with a hash of the whole row. If it returns true, the row is new or has changed: emit it
  // before the next call. The source remembers each hash until a complete refresh lacks it. Throws Error outside of a refresh.
  bool is_new_row(std::uint64_t hash) const { return source_->is_new_row(hash); }
  // Says that the table has no further rows. look_up() then drops the rows that are gone. Throws Error outside of a refresh.
  void end_refresh() const { source_->end_refresh(); }

  // Returns the last position(), also that of an earlier run with persist(), or `first` if there is none. Throws Error if
  // it has another type.
  template <class Position>
  Position position_or(Position first) const {
    const std::string* const bytes = source_->position(signature_of<Position>());
    if (bytes != nullptr && !detail::decode_error(*bytes, first).empty())
      throw Error("the saved position cannot be decoded");
    return first;
  }
  // Says where to continue after the elements that have been emitted. Call it after emit(), or after several of them,
  // and always after the last one. With persist(), snapshots and stop() wait for this call. The position can have any
  // type of codec.hpp.
  template <class Position>
  void position(const Position& next) const {
    std::string bytes;
    encode(next, bytes);
    source_->set_position(&signature_of<Position>, std::move(bytes));
  }

  // Calls notice(position) on the loop when a snapshot with a new position is on the disk, for example to acknowledge
  // messages. It may be called after the coroutine has ended, so it must not refer to local variables. A later call replaces
  // it. Without persist(), it is never called.
  template <class Position, class Notice>
  void when_durable(Notice notice) const {
    source_->position(signature_of<Position>());
    source_->set_durable_notice([notice = std::move(notice)](const std::string& bytes) mutable {
      if (Position position = Position(); detail::decode_error(bytes, position).empty()) notice(std::move(position));
    });
  }
  // Whether the graph has persist().
  bool is_persisted() const { return source_->snapshotter() != nullptr; }
  // Lets a snapshot begin soon, for example because too many messages wait for one. Without persist(), it does nothing.
  void request_snapshot() const { source_->request_snapshot(); }

  // The name of the source, for messages.
  std::string name() const { return source_->name(); }
  // Whether the stream was closed. emit() then throws without emitting its element.
  bool is_closed() const { return source_->life()->closed(); }

  // Tells the progress bar of run() how much of the input has been emitted, including the part of earlier runs. Call it
  // before the first emit(), and then as often as you like. The total may change, and 0 means that it is unknown.
  void set_progress(std::uint64_t done, std::uint64_t total, ProgressUnit unit = ProgressUnit::kElements) const {
    source_->set_progress(done, total, unit);
  }

  // Waits for this time on the loop's clock. On a VirtualLoop, that is virtual time.
  asio::awaitable<void> pause(Interval time) const { return detail::wait_for(loop(), time); }

  // Returns false if stop() interrupted the last emit() and its element is still being delivered.
  bool has_delivered() const { return source_->has_delivered(); }

  // Returns the exception that a node downstream raised during the last emit(), or null.
  std::exception_ptr failure() const { return source_->failure(); }

  // Returns false if all streams downstream have ended. The source then stops by itself.
  bool anybody_listens() const { return source_->downstreams().anybody_listens(); }

  // Reports an error to the source's ErrorPolicy and continues. By default, the graph's error handler and the next
  // drain() get it.
  void report(std::exception_ptr error) const { source_->report(std::move(error)); }

  // Returns an object that makes drain() wait as long as it exists. Keep it while the source has data that it has not
  // emitted yet. Any thread.
  detail::Flight flight() const { return detail::Flight(source_->graph()); }

  // The loop that the source runs on.
  std::shared_ptr<Loop> loop() const { return source_->context().domain->shared_loop(); }

  // The executor to create Asio sockets, files and timers with. The coroutine then continues on the loop.
  asio::any_io_executor executor() const { return source_->loop()->executor(); }

  // For Penstock's own sources.
  detail::CoroutineSource<T>& node() const { return *source_; }

 private:
  detail::CoroutineSource<T>* source_;
};

}  // namespace penstock
