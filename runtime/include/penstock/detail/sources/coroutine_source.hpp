// The node of a source that runs a coroutine on the graph's loop.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "penstock/detail/asio.hpp"
#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "penstock/detail/graph/source_control.hpp"
#include "penstock/detail/graph/source_progress.hpp"
#include "penstock/detail/graph/source_throttle.hpp"
#include "penstock/detail/qt_check.hpp"
#include "penstock/detail/sources/source_phase.hpp"
#include "penstock/detail/stream_class.hpp"
#include "penstock/emitter.hpp"
#include "penstock/saved_state.hpp"

namespace penstock::detail {

class TableRefresh;

// start() runs the coroutine run_body(). When it returns, the stream ends. stop() cancels it, and the next start() runs
// it again. If it throws, the node's error policy applies and the source stops. A running source keeps its graph alive.
// A drain() after a stop() waits until the coroutine has ended.
class CoroutineNode : public NodeBase, public SourceControl {
 public:
  // drain() waits until a finite source has ended. For other sources it waits only for the elements already emitted.
  struct Options {
    LoopRef loop = {};
    bool finite = false;
    // Runs inside each start(), on the caller's thread, before the coroutine starts.
    std::function<void()> on_start = {};
    // Whether the coroutine calls wind_down(). Then close() waits until it has ended.
    bool winds_down = false;
    // For sources that accept elements before they emit them. stop() and close() call it on the loop instead of
    // cancelling the coroutine, possibly before its first statement. The coroutine must then accept nothing more, emit
    // what it has, and return. It is still cancelled if the source is destroyed or nothing downstream listens.
    std::function<void()> on_stop = {};
    std::shared_ptr<Partitions> partitions = {};
    // For a source with a position.
    std::function<void(SavedState&)> saves = {};
    // Whether that position is the one of set_position().
    bool has_own_position = false;
    // Whether it lists its input again and again, and calls set_is_behind(false) after each listing.
    bool lists_input = false;
    NodeFacts facts = {};
    std::function<std::vector<std::string>(const NodeBase&)> divided_inputs = {};  // See SourceControl.
  };

  CoroutineNode(NodeContext context, const char* kind, const Options& options);
  ~CoroutineNode() override;

  Holdup holdup() const override;
  void start_source() override;
  void stop_source() override;
  void stop_unheard() override;
  bool is_running() const override;
  bool is_finite() const override;
  PresentInput present_input() override;
  bool has_failed() const override;
  std::shared_ptr<SourceThrottle> throttle() const override;
  const SourceProgress* progress() const override;
  std::shared_ptr<Partitions> partitions() const override;
  std::vector<std::string> divided_inputs() const override;
  bool ends_later(Delivery& delivery) override;
  void dismantle() override;
  bool may_emit() const override;
  // A source with partitions answers for each of them instead.
  bool has_nothing_to_give() const override;
  bool knows_its_backlog() const override;
  // For a source that emits nothing although input may be waiting: its server is away, or it skips to its position.
  void set_is_behind(bool is_behind);
  void saves(SavedState& saved) override;
  void report(NodeReport& report) const override;
  // The function sets NodeReport::lag. It runs on any thread, even while the stream blocks the loop, and must not refer
  // to the node.
  void set_lag(std::function<void(NodeReport&)> add_lag);

  using Count = std::function<std::size_t()>;
  // For a coroutine that commits its elements: call it after the last emit(), also if that was cancelled. Waits until
  // unreleased() is 0, or until a drain() or close() has delivered all that it can. If neither of them waits, it ends when
  // no element was released for `longest_wait`. start() and destroy() end the wait too. drain() and close() return only
  // after the coroutine has ended. If a release need not change unreleased(), `releases` must count them.
  asio::awaitable<void> wind_down(Count unreleased, Duration longest_wait, Count releases = nullptr);
  // For such a coroutine that notices the release of its tokens itself. It must then call the result, on any thread. From
  // now on, emit() passes its tokens on as they are.
  std::function<void()> take_over_alarm();

  // ---- called by the Emitter ----
  bool has_delivered() const { return !delivering_; }
  const std::exception_ptr& failure() const { return failure_; }
  void report(std::exception_ptr error);
  void set_progress(std::uint64_t done, std::uint64_t total, ProgressUnit unit) { progress_.set(done, total, unit); }
  void request_snapshot();
  // The id of the partition that the next elements are from.
  void set_partition(std::uint64_t id) { partition_ = id; }
  std::uint64_t partition() const { return partition_; }
  // These throw Error if the source has no partitions.
  Partitions& own_partitions() const;
  std::uint64_t add_partition(std::string name) const { return own_partitions().add(std::move(name)); }

  // These are in runtime/sources/refreshing_source.cpp.
  bool only_feeds_tables();
  void begin_refresh();
  bool is_new_row(std::uint64_t digest);
  void end_refresh();

  // Returns null if there is no position. Throws Error if it has another type. From now on, cuts wait for set_position()
  // after each element.
  const std::string* position(std::string signature);
  // `bytes` is the encoded position.
  void set_position(std::string (*signature)(), std::string bytes);
  // `notice` gets encoded positions.
  void set_durable_notice(std::function<void(const std::string&)> notice);
  // For a source whose position does not always fit its elements.
  void set_position_is_pending(bool is_pending);

 protected:
  // These belong to emit(), in this order.
  void begin_emit();
  bool has_settled(Delivery& delivery) {
    ++in_a_row_;
    throttle_->after_element(delivery);
    if (delivery.immediate_success()) [[likely]]
      return in_a_row_ % kInARow != 0;
    report_failure(delivery);  // now, because a source that was cancelled does not get to settle()
    return false;
  }
  asio::awaitable<void> settle(Delivery delivery);
  void end_emit();
  bool is_cancelled() const { return phase() == SourcePhase::kCancelled || phase() == SourcePhase::kWindingDown; }
  // Returns a token that stands for this one, and tells wind_down() of its release.
  Token watched(Token token) const {
    return alarm_ && token && watches_tokens_ ? with_alarm(std::move(token)) : std::move(token);
  }
  [[noreturn]] static void throw_aborted();

  // Makes the coroutine end: calls on_stop, or cancels it.
  void interrupt(Flight flight);

 private:
  static constexpr unsigned kInARow = 32;  // elements before other work of the loop gets its turn

  struct OwnPosition;
  class Alarm;

  SourcePhase phase() const { return phase_.load(std::memory_order_acquire); }
  bool has_coroutine() const { return phase() != SourcePhase::kIdle; }
  // Enters the next phase, and returns what the caller must do.
  SourceAction advance(SourceEvent event);
  void stop_with(SourceEvent event, Flight flight);
  void set_wanted(bool wanted);
  void note_end_of_backlog();
  Token with_alarm(Token token) const;
  OwnPosition& use_own_position();
  bool awaits_own_position() const;
  virtual asio::awaitable<void> run_body() = 0;
  virtual OutletBase& outlet() = 0;

  void stop(bool cuts_emit_short);
  void hurry();
  void begin(Flight flight);
  // Ends the stream at once, and makes the close() wait until the coroutine has ended too.
  void end_before_coroutine(Delivery& delivery);
  void report_failure(Delivery& delivery);
  void ended(std::exception_ptr error, Flight flight);
  void delivered();
  asio::awaitable<void> over(Delivery delivery);

  const bool finite_;
  const bool lists_input_;
  const std::shared_ptr<SourceThrottle> throttle_;
  const std::shared_ptr<Alarm> alarm_;  // null unless it winds down
  const std::function<void()> on_start_;
  const std::function<void()> on_stop_;
  const std::shared_ptr<Partitions> partitions_;
  const std::function<void(SavedState&)> saves_;
  const decltype(Options::divided_inputs) divided_inputs_;
  const Owned<OwnPosition> own_position_;
  std::function<void(NodeReport&)> add_lag_;  // protected by shape_mutex()
  SourceProgress progress_;
  Owned<TableRefresh> refresh_;  // null before the first one
  bool stamps_rows_ = false;
  bool is_position_pending_ = false;
  std::uint64_t partition_ = 0;
  std::atomic<bool> wanted_{false};
  std::atomic<bool> has_failed_{false};
  const std::shared_ptr<std::atomic<bool>> is_ending_;  // until the end has been delivered, which may outlast the node
  std::atomic<SourcePhase> phase_{SourcePhase::kIdle};  // the members below are used only on the loop's thread
  bool hurries_ = false;                                // emit() does not wait for the delivery
  bool emitting_ = false;
  std::optional<bool> is_behind_;
  std::uint64_t times_caught_up_ = 0;
  bool delivering_ = false;
  Flight stopping_;              // from stop() until the coroutine has ended
  std::optional<Delivery> end_;  // of the close() that waits for the coroutine
  std::weak_ptr<Wait> wait_;     // of the emit() that waits for its delivery
  std::exception_ptr failure_;   // of the last emit()
  Delivery closing_;             // of a close() that waits for wind_down()
  bool end_delivered_ = false;
  bool watches_tokens_ = true;
  unsigned in_a_row_ = 0;
  std::optional<asio::cancellation_signal> cancel_;  // cancels the current run
};

template <class T>
class CoroutineSource : public CoroutineNode, public Outlet<T> {
 public:
  using Body = absl::AnyInvocable<asio::awaitable<void>(Emitter<T>)>;

  CoroutineSource(NodeContext context, const char* kind, Body body, const Options& options)
      : CoroutineNode(std::move(context), kind, options), body_(std::move(body)) {}
  NodeBase& node() override { return *this; }

  // Called by the Emitter.
  asio::awaitable<void> emit(T value, Token token) {
    begin_emit();
    Delivery delivery(Stamp(watched(std::move(token)), kUntimed, partition()));
    guarded(*this, delivery, [&] { this->push_down(std::move(value), delivery); });
    if (!has_settled(delivery)) co_await settle(std::move(delivery));
    end_emit();
    const auto state = co_await asio::this_coro::cancellation_state;
    if (state.cancelled() != asio::cancellation_type::none) throw_aborted();
  }

  // An element for emit_ready().
  struct Ready {
    T value;
    Token token = {};
  };
  // Emits the elements that `next` returns, until it returns nothing. It must not wait, because they share a burst.
  template <class Next>
  asio::awaitable<void> emit_ready(Next next) {
    bool has_more = true;
    while (has_more) {
      std::optional<Delivery> unsettled;
      const std::exception_ptr error = in_burst(*this, [&] {
        do {
          auto element = next();
          has_more = element.has_value();
          if (!has_more) return;
          begin_emit();
          Delivery delivery(Stamp(watched(std::move(element->token)), kUntimed, partition()));
          guarded(*this, delivery, [&] { this->push_down(std::move(element->value), delivery); });
          if (!has_settled(delivery)) return void(unsettled.emplace(std::move(delivery)));
          end_emit();
        } while (!is_cancelled());
      });
      if (error) graph()->report(error);
      if (unsettled) {
        co_await settle(*std::move(unsettled));
        end_emit();
      }
      const auto state = co_await asio::this_coro::cancellation_state;
      if (state.cancelled() != asio::cancellation_type::none) throw_aborted();
    }
  }

 private:
  asio::awaitable<void> run_body() override { return body_(Emitter<T>(*this)); }
  OutletBase& outlet() override { return *this; }
  void on_close() override { interrupt(Flight(graph())); }

  Body body_;
};

}  // namespace penstock::detail
