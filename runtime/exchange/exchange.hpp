// Sends and receives the elements of one exchange() in one shard. An exchange routes each element to the shard of its
// key, so that one shard sees all elements with that key. The elements travel through the database of persist() (the
// *store*) in batches called *letters* (letter.hpp), and *mail* is the word for all letters. README.md gives the
// reasons for this design.
//
// A snapshot's barrier passes the node at once. That snapshot commits all mail that was sent before the barrier, and
// deletes the letters that were delivered before it. So the snapshots of the shards stay independent, and each element
// counts once, whichever shard dies.
//
// - With too much uncommitted or unread mail, the exchange is *full*. It then pauses the sources, and not the elements
//   in flight. So barriers still come, and the shard still reads.
// - The end of the input waits in the node until all shards have ended, and have delivered the elements of this one.
//   Then the exchange *leaves*: it passes the end on, and tells the other shards.
// - A finite job may run again with more input. A shard that starts then cannot tell whether the others are about to
//   start too, or whether it only repeats its own end after a crash. So it waits for these *absent* shards for
//   `takeover_after`, an option of persist().
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "penstock/blocking_threads.hpp"
#include "penstock/detail/exchange/exchange_node.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "penstock/detail/graph/source_throttle.hpp"
#include "penstock/detail/warning_limit.hpp"
#include "runtime/exchange/idle_watermark.hpp"
#include "runtime/exchange/incoming_mail.hpp"
#include "runtime/exchange/outgoing_mail.hpp"

namespace penstock::detail {

// The connection through which a shard reads its mail, and the thread that makes the blocking calls. All exchanges of a
// graph share one MailReader.
struct MailReader {
  explicit MailReader(std::unique_ptr<Mailbox> its_mailbox) : mailbox(std::move(its_mailbox)) {}
  ~MailReader() { mailbox->cancel(); }
  MailReader(const MailReader&) = delete;
  MailReader& operator=(const MailReader&) = delete;

  const std::shared_ptr<Mailbox> mailbox;
  const BlockingThreads thread;
};

// Does the work of an ExchangeNode when there are several shards. It collects the node's input in letters, polls the
// store for the letters to this shard, and emits their elements and the smallest watermark of all senders. At most one
// poll is in flight, and a delivery that waits downstream holds back the next one. Use the object on the loop of its
// node, which all exchanges of a graph share.
class Exchange {
 public:
  Exchange(ExchangeNode& node, std::size_t shards);

  // ---- for persist(), in this order ----

  // Lets the exchange *fold* for `window`, which means that it sends partial aggregates instead of elements. The window
  // must be the only node after the exchange, and `signature` describes its state. Returns whether the window can merge
  // partial results.
  bool fold_for(const NodeBase& window, const std::string& signature);
  // Connects the exchange to its mail. Call it after the state was loaded. Throws Error if that state does not fit
  // those of the other shards.
  void open(std::shared_ptr<MailReader> reader, std::size_t shard, Duration takeover_after);

  // ---- for the node ----

  // Appends one encoded element or partial result to the next letter for the shard `target`.
  void post(std::size_t target, absl::FunctionRef<void(std::string&)> write);
  void send_partials();
  // Makes an emit() wait while the exchange is full.
  void hold(Delivery& delivery) { held_emits_.push_back(delivery.hold()); }
  void input_ends(Delivery& delivery);
  void saves(SavedState& saved);
  void on_restored(Delivery& delivery);
  void dismantle();
  NodeBase::Holdup holdup() const;

  // ---- on any thread ----

  void report(NodeReport& report) const;
  bool has_ended() const { return has_ended_; }

 private:
  struct Answer;
  // The shard that this one waits for, and the reason as a clause for the warning.
  struct Wait {
    std::size_t shard;
    const char* what;
    bool operator==(const Wait&) const = default;
  };

  // These functions are defined in exchange.cpp.
  void find_neighbours();
  SnapshotCoordinator& snapshots() const;
  // Returns whether the sources are paused, because the number of shards is about to change.
  bool is_draining() const;
  // Returns whether a signal or an error is ending the run before the end of its input.
  bool is_stopping() const;
  void tick();
  void step();
  void step_soon();
  void ask_for_snapshot();
  void fail(const std::exception_ptr& error);
  // Returns whether the exchange may leave, because it has nothing more to send, deliver or wait for.
  bool is_complete() const;
  void end_if_complete();
  void pass_end();
  std::optional<Wait> find_wait() const;
  void watch_wait();
  void drop_foreign_future(SavedState& saved);

  // These functions are defined in sending.cpp.
  SenderStatus status() const;
  void seal_everything();
  void announce_passed_watermark();
  void limit_input();
  void let_barrier_in();

  // These functions are defined in receiving.cpp.
  void poll();
  void take(Answer& answer);
  void note_positions(MailPositions positions);
  // Throws the Error that the mail between this shard and `shard` is missing or damaged.
  [[noreturn]] void refuse_channel(std::size_t shard) const;
  bool is_listening() const;
  void skip_empty_letters();
  // Returns the watermark that the exchange may pass downstream now.
  EventNanos due_watermark() const;
  bool may_deliver();
  bool deliver_next();
  void deliver_records(const IncomingMail::Reading& reading);
  // Holds back further mail until this delivery is over.
  void wait_for(Delivery delivery);

  ExchangeNode& node_;
  const MailLimits limits_ = mail_limits();
  std::string channel_;  // the node's first name, because the mail is not renamed with the node
  std::size_t shard_ = 0;
  // Each letter has one of these two hashes of a type, which tells whether it contains elements or partial results.
  const std::uint64_t element_signature_;
  std::optional<std::uint64_t> partial_signature_;

  std::vector<Exchange*> all_;      // all exchanges of the graph, including this one
  std::vector<Exchange*> feeders_;  // the nearest exchanges before this one
  std::vector<NodeBase*> heads_;    // where the streams to this node begin, dead-letter streams too; sorted by id
  std::vector<std::shared_ptr<SourceThrottle>> throttles_;  // the throttles of all sources before the node
  // The throttles of the sources that reach the node without passing another exchange.
  std::vector<std::shared_ptr<SourceThrottle>> own_throttles_;
  // These advance the event_time() nodes before the exchange while their sources have nothing.
  std::list<IdleWatermark> clocks_;
  // Whether elements can come from emit(), which no throttle pauses.
  bool takes_emits_ = false;
  // Whether this exchange is among the feeders_ of another one.
  bool feeds_exchange_ = false;
  bool aligns_senders_ = false;  // whether the mail of senders that are far ahead in event time waits

  OutgoingMail outgoing_;
  EventNanos folded_since_ = kUntimed;  // the watermark before all partial results that are not sent yet
  // Whether the records that post() gets now are partial results.
  bool writes_partials_ = false;
  bool is_full_ = false;
  std::vector<Delivery> held_emits_;

  IncomingMail incoming_;
  // How far each shard had sent mail to this one, and delivered the mail from this one, at the last poll.
  MailPositions peers_;
  // The last watermark that the exchange has passed downstream.
  EventNanos passed_ = kUntimed;
  // The last value of passed_ that this run has told the other shards.
  EventNanos announced_ = kUntimed;
  // The number of exchanges directly downstream that are full. No mail is delivered while there is one.
  int full_successors_ = 0;
  // Whether the graph has started to run, so that mail may be delivered.
  bool has_begun_ = false;
  bool is_polling_ = false;
  bool is_in_outage_ = false;
  bool is_pushing_ = false;  // a letter is being emitted, so the read position lacks some emitted elements
  // Whether a delivery waits downstream. Unlike is_pushing_, this lasts beyond the call that has emitted it.
  bool is_delivering_ = false;

  bool is_step_posted_ = false;
  // Whether the exchange has asked for a snapshot whose barrier has not come yet.
  bool awaits_barrier_ = false;
  // The end has stages. has_input_ended_ is set when the complete input of this shard has ended, and end_ then holds
  // that end back. has_ended_ is set when the end passes downstream, for any reason. has_left_ is set with it only if
  // all shards have finished.
  bool has_input_ended_ = false;
  bool has_left_ = false;
  std::atomic<bool> has_ended_{false};
  std::optional<Delivery> end_;
  TimePoint awaits_absent_until_;

  // The last result of find_wait(), and how far the awaited shard had sent its mail then.
  std::optional<Wait> wait_;
  std::uint64_t progress_of_wait_ = 0;
  WarningLimit wait_warnings_{std::chrono::minutes{5}};
  // The next three members are the figures for report(). awaited_shard_ is -1 if the exchange waits for no shard.
  std::atomic<std::uint64_t> waiting_bytes_{0};
  std::atomic<std::uint64_t> unread_bytes_{0};
  std::atomic<int> awaited_shard_{-1};

  std::shared_ptr<MailReader> reader_;
};

// Returns null unless the node is an exchange().
ExchangeNode* as_exchange(const NodeBase& node);
// Returns null unless the node is an exchange between several shards.
Exchange* exchange_of(const NodeBase& node);

}  // namespace penstock::detail
