// transactional(sink, options): writes each element exactly once into a system that has transactions, such as a database.
//
//   in        -a-b----c---|
//   snapshot  -----x------x
//   table     ------[ab]---[c]
//
// Derive `sink` from TransactionalSink<T>, and write recover() and commit(). With persist() (persist.hpp), the elements wait in
// an outbox, which is part of each snapshot. When a snapshot is on the disk, commit() writes its elements together with a marker.
// After a restart or an error, recover() returns the last marker, and only the elements after it are sent again. So a reader never
// sees a row twice, or one that a restart takes back.
//
// Without persist(), elements are sent at once, and again if the outcome of a commit is unknown.
//
// drain() and the end of the stream wait for all elements. Batches and windows are flushed after the last snapshot. Their
// elements get a further snapshot, so a later run on an input that has grown cannot continue these windows. An idempotent
// sink needs no such snapshot: a later run writes these rows again.
//
// Parameters:
// - sink: a std::shared_ptr to the sink. Use each sink for one stream only.
// - options: see OutboxOptions.
//
// Errors: transactional() throws Error for invalid options. The sink's functions report errors in three ways:
// - Unavailable (error.hpp) is an outage. The elements wait, and recover() is called again after a pause. Ctrl-C in run() ends that.
// - Transaction::refuse() fails one element, under the node's ErrorPolicy. Transaction::postpone() first lets it wait for other
//   sinks. If 100 rows fail and none arrives, the log has a warning.
// - Any other exception stops the sources of the graph, and goes to its error handler and the next drain(). So does a marker
//   that does not fit the state file. With persist(), the next run sends the elements.
//
// Thread safety: recover() and commit() may block. They run one at a time, on a thread of the node, or on a VirtualLoop itself.
// emit() blocks while the outbox is full.
//
// Example:
//
//   orders.pipe(penstock::transactional(std::make_shared<ToLedger>())).named("ledger");
#pragma once

#include <any>
#include <atomic>
#include <cstddef>
#include <exception>
#include <memory>
#include <span>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "penstock/detail/outbox/outbox.hpp"
#include "penstock/reconnect.hpp"
#include "penstock/saved_state.hpp"
#include "penstock/stream.hpp"

namespace penstock {

// Options of transactional().
struct OutboxOptions {
  // The size of the outbox. A snapshot starts when half of it waits for one, and emit() blocks when it is full. It takes
  // further elements only while they hold a snapshot up. Default: 100,000.
  Size max_rows = 100'000;
  // Whether it does no harm to write elements again, in the same order. Default: false.
  bool idempotent = false;
  // Sends elements without waiting for a snapshot, so a restart sends those since the last snapshot again. Default: false.
  bool at_once = false;
  // Makes it an error if the graph has no persist(). Default: false.
  bool needs_persist = false;
  // The pauses between attempts during an outage. Default: 100 ms up to 10 s.
  ReconnectOptions reconnect = {};
  // Whether the destination deletes old markers. Then the state notes at the end of a run that its last rows have arrived.
  // Default: false.
  bool markers_expire = false;
  // Makes an idempotent sink take a further snapshot if a row fails after the last one, so that a later run does not repeat that
  // batch. It does not if the end of the stream has flushed rows into the sink. Default: false.
  bool avoids_repeats = false;
  // Says that no row of another sink refers to these rows, so postponed rows do not wait for them. Default: false.
  bool independent = false;
};

// The argument of TransactionalSink::commit().
template <class T>
class Transaction {
 public:
  // For the library.
  Transaction(std::span<const T> rows, detail::Shipment& shipment) : rows_(rows), shipment_(shipment) {}

  // The elements, in their order. There is at least one.
  std::span<const T> rows() const { return rows_; }
  // A short ASCII text for recover() to return. If it is empty, leave the stored marker as it is.
  const std::string& marker() const { return shipment_.marker; }
  // Says that the row with this index is at fault. Refuse all rows that you can find, and roll the transaction back. The
  // others come again.
  void refuse(std::size_t index, std::exception_ptr error) { shipment_.refuse(index, rows_.size(), std::move(error)); }
  // For a row that may only lack a row of another sink in the graph, as with a foreign key. The row comes again when the other
  // sinks have written their rows, and fails like one of refuse() if that does not help. Roll the transaction back. If sinks wait
  // for each other, later rows overtake it.
  void postpone(std::size_t index, std::exception_ptr error) {
    if (index >= rows_.size() || !shipment_.postpone(index)) refuse(index, std::move(error));
  }
  // Whether refuse() or postpone() was called.
  bool has_refused() const { return !shipment_.is_accepted(); }
  // For the library.
  detail::Shipment& shipment() const { return shipment_; }

 private:
  std::span<const T> rows_;
  detail::Shipment& shipment_;
};

// The base class of sinks for transactional().
template <class T>
class TransactionalSink : public detail::Destination {
 public:
  // The type of the elements.
  using Row = T;

  // `kind` names the node in messages, pictures and the state file. It must be a string literal.
  explicit TransactionalSink(const char* kind = "transactional") : Destination(kind) {}

  // Connects if necessary, and returns the marker of the last commit for this id, or "" if there is none. A transaction of an
  // earlier call or run must not commit afterwards. The id is random, and belongs to the node in its state file. If it is empty,
  // there are no markers.
  std::string recover(const std::string& id) override = 0;
  // Writes the rows and the marker in one transaction, and returns when that is durable.
  virtual void commit(Transaction<T>& transaction) = 0;

  // Whether the program ends. A call that waits should then throw Unavailable. Thread-safe.
  using Destination::is_cancelled;
  // Throws if a standby may have taken over (persist.hpp). It runs before each call. Call it again just before you commit.
  using Destination::check_in_charge;
  // The shard that this copy runs (shard.hpp).
  using Destination::shard;
};

namespace detail {

// Some elements of the type T in the outbox. The Outbox handles them through OutboxRows, so it need not be a template.
template <class T>
class OutboxRowsOf final : public OutboxRows {
 public:
  std::size_t size() const override { return values.size(); }
  void send(Destination& to, Shipment& shipment) const override {
    Transaction<T> transaction(values, shipment);
    static_cast<TransactionalSink<T>&>(to).commit(transaction);
  }
  std::any take(std::size_t index) override {
    // The error policy needs the failed element for a retry or a dead letter, but not every type allows that.
    if constexpr (kRetriable<T>) return std::move(values[index]);
    return {};
  }
  void move_to(OutboxRows& other, absl::FunctionRef<bool(std::size_t)> is_chosen) override {
    std::vector<T> rest;
    for (std::size_t i = 0; i < values.size(); ++i)
      (is_chosen(i) ? static_cast<OutboxRowsOf&>(other).values : rest).push_back(std::move(values[i]));
    values.swap(rest);
  }
  void transfer(SavedState& saved, std::size_t slot) override { SavedValues<T>(saved, slot).all(values); }

  std::vector<T> values;
};

// The node of transactional(). It stores each element in the outbox, and leaves all decisions to the Outbox.
template <class T>
class OutboxNode final : public Operator<OutboxNode<T>, T, Nothing>, public OutboxOwner {
 public:
  OutboxNode(const NodeContext& context, const std::shared_ptr<Destination>& to, const OutboxOptions& options)
      : Operator<OutboxNode, T, Nothing>(context, to->kind()),
        outbox_(Outbox::make(*this, to, options,
                             []() -> std::shared_ptr<OutboxRows> { return std::make_shared<OutboxRowsOf<T>>(); })) {}

  template <class U>
  void receive(U&& value, Delivery& delivery) {
    OutboxRows* const rows = outbox_->open_rows(delivery);
    // Null means that the element has failed.
    if (rows == nullptr) return;
    static_cast<OutboxRowsOf<T>*>(rows)->values.push_back(keep<T>(std::forward<U>(value)));
    outbox_->added(delivery);
  }

  Outbox& outbox() const override { return *outbox_; }
  void start() override { outbox_->start(); }
  void mark_now(Mark mark, Delivery& delivery) override {
    // The outbox may keep a mark, and pass it on when the rows before it are committed.
    if (!outbox_->keeps(mark, delivery)) Upstreams::mark_now(mark, delivery);
  }
  void end_now(Delivery& delivery) override { outbox_->end(delivery); }
  void before_exit(Delivery& delivery) override { outbox_->before_exit(delivery); }
  void saves(SavedState& saved) override { outbox_->saves(saved, saved.declare(stored_type<T>(), nullptr)); }
  void dismantle() override { outbox_->dismantle(); }
  NodeBase::Holdup holdup() const override { return outbox_->holdup(); }
  std::size_t queued_elements() const override { return outbox_->waiting_rows(); }

 private:
  const Owned<Outbox> outbox_;
};

}  // namespace detail

// Returns a sink for Stream<T>::pipe() that writes each element through `sink`. Throws Error for invalid options.
template <class S>
auto transactional(std::shared_ptr<S> sink, OutboxOptions options = {}) {
  using T = typename S::Row;
  static_assert(!std::is_same_v<T, bool>, "a TransactionalSink cannot take bool: put it into a struct");
  detail::check_outbox(sink.get(), options);
  return [to = std::shared_ptr<detail::Destination>(std::move(sink)), options = std::move(options)](
             const Stream<T>& stream) { return stream.template attach_sink<detail::OutboxNode<T>>(to, options); };
}

}  // namespace penstock
