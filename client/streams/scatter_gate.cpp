#include "client/streams/scatter_gate.hpp"

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <optional>
#include <thread>
#include <utility>

#include "client/core/gate.hpp"
#include "client/core/gate_times.hpp"
#include "client/streams/open_run.hpp"

namespace penstock::detail {
namespace {

// Half of the tasks that may wait for one worker with one thread. Further ones are refused.
constexpr std::size_t kMostOfOneWorker = 2048;

// Stores the elements, locks, reads the clock, and executes the steps of the core.
class GateDriver final : public ScatterGate, public std::enable_shared_from_this<GateDriver> {
 public:
  GateDriver(GateLimits limits, PortPtr port, Shared<Graph> graph, Push push, Pass pass, InCycle in_cycle,
             Shared<SequenceTracker> sequence)
      : port_(std::move(port)),
        loop_(port_->loop()),
        graph_(std::move(graph)),
        push_(std::move(push)),
        pass_(std::move(pass)),
        in_cycle_(std::move(in_cycle)),
        sequence_(std::move(sequence)),
        core_({limits.elements, limits.bytes}) {
    sequence_->set_capacity(core_.in_flight().capacity());
  }

  bool join_run(std::string_view bytes, Origin& origin, const Delivery& delivery) override {
    const std::size_t size = bytes.size();
    if (size > OpenRun::kMostCopied) return false;
    const MutexLock lock(mutex_);
    if (pacer_ && !pacer_->had_room()) return false;
    if (!core_.join_run(size) && !(collect_freed() && core_.join_run(size))) return false;
    if (pacer_) pacer_->enter(1);
    open_.add_copy(bytes, delivery.stamp(), std::move(origin));
    if (sequence_->is_used()) open_reservation_.append(sequence_->reserve(1));
    return true;
  }

  void enter(Payload&& bytes, Origin&& origin, Delivery& delivery) override {
    const client::Gate::Entry form{bytes.memory() ? Kind::kLoneElement : Kind::kElement, size_of(bytes)};
    enter(form, {.bytes = std::move(bytes), .origin = std::move(origin)}, delivery);
  }

  void enter(Mark mark, Delivery& delivery) override {
    pass_open_run();
    enter({Kind::kMark}, {.mark = mark}, delivery);
  }

  void enter(Results results, Delivery& delivery) override {
    const client::Gate::Entry form{Kind::kResults, results.bytes, results.slots};
    enter(form, {.results = std::move(results)}, delivery);
  }

  void enter_watermark(EventNanos watermark) override {
    {
      const MutexLock lock(mutex_);
      watermark_ = watermark;
      take_off();
      if (!note_passer(core_.enter_watermark())) return;
    }
    pass();
  }

  // Another thread may be passing the elements. That takes only a moment, because the nodes just submit tasks.
  void flush() override {
    const std::uint64_t readied = pass_open_run();
    UniqueLock lock(mutex_);
    ++flushing_;
    while (core_.passed() < readied && passer_ != std::this_thread::get_id()) has_passed_.wait(lock.native());
    --flushing_;
  }

  void make_no_runs() override {
    {
      const MutexLock lock(mutex_);
      core_.make_no_runs();
    }
    flush();
  }

  void admit(std::size_t elements) override {
    const MutexLock lock(mutex_);
    take_off();
    core_.admit(elements);
  }

  // ---- the limit

  void keep_runs_short() override {
    change_limit([](client::InFlight& limit) { limit.keep_runs_short(); });
  }
  void set_max_in_flight(std::size_t elements) override {
    change_limit([=](client::InFlight& limit) { limit.set_elements(elements); });
  }
  void fit_one_worker() override {
    change_limit([](client::InFlight& limit) { limit.set_most(kMostOfOneWorker); });
  }
  void fit_batches(std::size_t size) override {
    change_limit([=, threads = port_->threads()](client::InFlight& limit) { limit.fit_batches(size, threads); });
  }
  void observe(Duration run, std::size_t result_bytes, std::size_t elements) override {
    change_limit([=, threads = port_->threads()](client::InFlight& limit) {
      limit.observe(run, result_bytes, threads, elements);
    });
  }

  void keep_pace(std::shared_ptr<const PacedGraph> graph) override {
    const MutexLock lock(mutex_);
    if (pacer_) return;
    pacer_.emplace(Pacer::Terms{port_, std::move(graph), core_.in_flight().batch()},
                   [weak = weak_from_this()](const Pacer::Work& work) {
                     if (const auto self = weak.lock()) self->look(work);
                   });
    core_.keep_pace([this] {
      mutex_.assume_held();
      return pacer_->has_room();
    });
  }

  // Takes no lock while no emit() waits, so that the threads of emit() and gather() do not meet for each element.
  void free_slots(std::size_t elements, std::size_t bytes) override {
    freed_bytes_.fetch_add(bytes, std::memory_order_relaxed);  // published by the next line
    freed_ += elements;
    if (any_waits_) go_on(false);
  }

  void free_admitted(std::size_t elements) override {
    freed_admitted_ += elements;
    if (any_waits_) go_on(false);
  }

  void leave() override { go_on(true); }

  // ---- questions

  bool suits_blocks() const override {
    const MutexLock lock(mutex_);
    return core_.suits_blocks() && (!pacer_ || pacer_->suits_blocks());
  }

  std::optional<Pacer::Terms> pace() const override {
    const MutexLock lock(mutex_);
    return pacer_ ? std::optional(pacer_->terms()) : std::nullopt;
  }

  std::size_t in_flight() const override {
    const MutexLock lock(mutex_);
    return core_.in_flight().elements() - freed_ - freed_admitted_;
  }

  bool holds_back() const override {
    const MutexLock lock(mutex_);
    return std::ranges::any_of(waiting_, [](const Entry& entry) { return !entry.mark; });
  }

  client::InFlight limit() const override {
    const MutexLock lock(mutex_);
    return core_.in_flight();
  }

  InFlightReport report() override {
    const MutexLock lock(mutex_);
    const TimePoint now = Clock::now();
    collect_freed();
    const client::InFlight& limit = core_.in_flight();
    const std::uint64_t finished = core_.entered() - limit.elements();
    return {limit.elements(), limit.capacity(), finished, static_cast<std::uint64_t>(times_.blocked(now).count()),
            static_cast<std::uint64_t>(times_.oldest(core_.entered(), finished, now).count())};
  }

  const std::shared_ptr<Loop>& loop() const override { return loop_; }

 private:
  using Clock = std::chrono::steady_clock;
  using Kind = client::Gate::Entry::Kind;
  using Step = client::Gate::Step;

  struct Entry {
    Payload bytes = {};
    Origin origin = {};
    std::optional<Mark> mark = {};        // instead of an element
    std::optional<Results> results = {};  // the same
    Delivery held = {};                   // while it waits
    Reservation reservation = {};
  };

  // An element or a run that has its slots.
  struct Ready {
    RemoteElement element;
    Reservation reservation;
  };

  // The result of the steps, which is passed on without the lock.
  struct Passing {
    std::optional<Ready> ready;
    std::optional<Mark> mark;
    bool was_waiting = false;
  };

  // An element above 4 GiB is too large to be sent anyway.
  static std::uint32_t size_of(const Payload& bytes) {
    return static_cast<std::uint32_t>(std::min<std::size_t>(bytes.size(), UINT32_MAX));
  }

  template <class Change>
  void change_limit(const Change& change) {
    const MutexLock lock(mutex_);
    core_.change_limit(change);
    sequence_->set_capacity(core_.in_flight().capacity());
  }

  // Returns false if no slot was freed.
  bool collect_freed() PENSTOCK_REQUIRES(mutex_) {
    if (freed_ == 0 && freed_admitted_ == 0) return false;
    const std::size_t elements = freed_.exchange(0);
    core_.free_slots(elements + freed_admitted_.exchange(0), freed_bytes_.exchange(0));
    if (pacer_ && elements > 0) pacer_->leave(elements);
    return true;
  }

  void look(const Pacer::Work& work) {
    {
      const MutexLock lock(mutex_);
      collect_freed();
      pacer_->look(work);
    }
    go_on(false);
  }

  // Waiting elements count as in flight for drain().
  void take_off() PENSTOCK_REQUIRES(mutex_) {
    if (!flight_) flight_.emplace(graph_);
  }

  // ---- steps

  void enter(const client::Gate::Entry& form, Entry entry, Delivery& delivery) {
    Passing passing;
    bool passes = false;
    {
      const MutexLock lock(mutex_);
      collect_freed();
      if (!entry.mark) take_off();
      // A probe passes on another thread than the elements, which must not take its number for their own.
      if (!entry.mark || !entry.mark->is_probe()) entry.reservation = sequence_->reserve(1);
      passes = note_passer(core_.enter(form, Clock::now(), steps_));
      execute(entry, delivery, passing);
    }
    pass_on(passing, delivery);
    entry.reservation = {};  // of a mark that has passed
    if (passes) pass();
  }

  // For steps that need no entry.
  void execute() PENSTOCK_REQUIRES(mutex_) {
    Entry none;
    Passing nothing;
    execute(none, none.held, nothing);
  }

  // `delivery` is that of the entry.
  void execute(Entry& entry, Delivery& delivery, Passing& passing) PENSTOCK_REQUIRES(mutex_) {
    for (const Step step : steps_) {
      switch (step) {
        case Step::kWait:
          wait(entry, delivery);
          break;
        case Step::kTakeWaiting:
          entry = take_waiting();
          passing.was_waiting = true;
          break;
        case Step::kOpenRun:
          open_.reserve(core_.expected_length(entry.bytes.size()), entry.bytes.size());
          expect_task();
          break;
        case Step::kJoinRun:
          if (pacer_) pacer_->enter(1);
          open_.add(std::move(entry.bytes), delivery.stamp(), std::move(entry.origin));
          open_reservation_.append(std::move(entry.reservation));
          break;
        case Step::kCloseRun:
          ready_.push_back({std::exchange(open_, {}).close(shared_from_this()), std::move(open_reservation_)});
          break;
        case Step::kMakeReady:
          ready_.push_back({alone(entry, delivery), std::move(entry.reservation)});
          expect_task();
          break;
        case Step::kRemind:
          remind();
          break;
        case Step::kPassEntry:
          passing.mark = entry.mark;
          if (!entry.mark) passing.ready = {alone(entry, delivery), std::move(entry.reservation)};
          break;
        case Step::kPassReady:
          passing.ready = std::move(ready_.front());
          ready_.pop_front();
          break;
        case Step::kPassWatermark:
          passing.mark = Mark::watermark(watermark_);
          break;
      }
    }
    steps_.clear();
  }

  // Whether this emit may wait for a slot. If an outcome brings its own scatter more elements, it
  // cannot wait, because it holds a slot itself. The same is true if a function that handles the outcome emits them.
  bool may_wait(const Delivery& delivery) const PENSTOCK_REQUIRES(mutex_) {
    const Delivery* const outcome = OutcomeDelivery::in_progress();
    if (outcome == nullptr) return !delivery.came_round() || !in_cycle_();
    return outcome->id() == delivery.id() && !in_cycle_();
  }

  // The thread that passes, or the next one that frees a slot, checks afterwards whether it may pass.
  void wait(Entry& entry, Delivery& delivery) PENSTOCK_REQUIRES(mutex_) {
    const bool must_wait = entry.mark && !entry.mark->is_watermark();
    entry.held = must_wait || may_wait(delivery) ? delivery.hold() : Delivery(delivery.stamp());
    if (waiting_.empty()) times_.set_blocked(true, Clock::now());
    waiting_.push_back(std::move(entry));
    any_waits_ = true;
  }

  Entry take_waiting() PENSTOCK_REQUIRES(mutex_) {
    Entry next = std::move(waiting_.front());
    waiting_.pop_front();
    any_waits_ = !waiting_.empty();
    if (waiting_.empty()) times_.set_blocked(false, Clock::now());
    return next;
  }

  RemoteElement alone(Entry& entry, const Delivery& delivery) PENSTOCK_REQUIRES(mutex_) {
    if (pacer_) pacer_->enter(entry.results ? entry.results->slots : 1);
    if (entry.results) return entry.results->element();
    Ticket ticket(shared_from_this(), {{delivery.stamp(), std::move(entry.origin), size_of(entry.bytes)}});
    return {std::move(ticket), std::move(entry.bytes), nullptr, nullptr};
  }

  void expect_task() PENSTOCK_REQUIRES(mutex_) {
    if (!expected_) expected_ = port_->expect_task();
  }

  // Not with a timer of the loop, which a slow sink may block.
  void remind() PENSTOCK_REQUIRES(mutex_) {
    port_->remind(core_.leaves_at(), [weak = weak_from_this()](TimePoint now) {
      if (const auto self = weak.lock()) self->pass_run_if_due(now);
    });
  }

  // ---- passing

  bool note_passer(bool passes) PENSTOCK_REQUIRES(mutex_) {
    if (passes) passer_ = std::this_thread::get_id();
    return passes;
  }

  void pass_run_if_due(TimePoint now) {
    {
      const MutexLock lock(mutex_);
      const bool is_due = core_.is_run_due(now, steps_);
      execute();
      if (!is_due) return;
    }
    if (const auto hold = GraphHold::if_alive(graph_)) pass_open_run();
  }

  // Returns Gate::readied().
  std::uint64_t pass_open_run() {
    UniqueLock lock(mutex_);
    const bool passes = note_passer(core_.close_run(steps_));
    execute();
    const std::uint64_t readied = core_.readied();
    lock.unlock();
    if (passes) pass();
    return readied;
  }

  void go_on(bool has_ticket_left) {
    std::optional<Flight> landed;  // after the lock
    {
      const MutexLock lock(mutex_);
      if (has_ticket_left) core_.free_ticket();
      if (any_waits_) collect_freed();
      if (core_.is_idle()) landed = std::exchange(flight_, std::nullopt);
      if (!core_.wakes()) return;
    }
    wake_on_loop();
  }

  // Not on this thread, which may not be allowed to run the graph.
  void wake_on_loop() {
    loop_->post([self = shared_from_this()] {
      const auto hold = GraphHold::if_alive(self->graph_);
      if (!hold) return;
      UniqueLock lock(self->mutex_);
      const bool passes = self->note_passer(self->core_.wake());
      lock.unlock();
      if (passes) self->pass();
    });
  }

  void pass() {
    std::optional<Flight> landed;  // these end after the lock
    std::shared_ptr<void> expected;
    while (true) {
      Entry entry;
      Passing passing;
      {
        const MutexLock lock(mutex_);
        if (any_waits_) collect_freed();
        const bool goes_on = core_.pass(Clock::now(), steps_);
        execute(entry, entry.held, passing);
        if (flushing_ > 0) has_passed_.notify_all();
        if (!goes_on) {
          passer_ = {};
          if (core_.is_idle()) landed = std::exchange(flight_, std::nullopt);
          if (open_.empty()) expected = std::move(expected_);
          if (core_.wakes()) break;
          return;
        }
      }
      pass_on(passing, entry.held);
      if (passing.was_waiting) continue;
      std::move(entry.held).finish([graph = graph_](std::exception_ptr error) {
        if (error) graph->report(std::move(error));
      });
    }
    wake_on_loop();
  }

  void pass_on(Passing& passing, Delivery& delivery) {
    if (passing.mark) pass_(*passing.mark, delivery);
    if (!passing.ready) return;
    Ready ready = *std::exchange(passing.ready, std::nullopt);
    const RunScope run(ready.element.ticket.size(), std::move(ready.reservation));
    push_(std::move(ready.element), delivery);
  }

  const PortPtr port_;
  const std::shared_ptr<Loop> loop_;
  const Shared<Graph> graph_;
  const Push push_;
  const Pass pass_;
  const InCycle in_cycle_;
  const Shared<SequenceTracker> sequence_;

  mutable Mutex mutex_;
  client::Gate core_ PENSTOCK_GUARDED_BY(mutex_);
  client::Gate::Steps steps_ PENSTOCK_GUARDED_BY(mutex_);   // empty between two locks
  std::optional<Pacer> pacer_ PENSTOCK_GUARDED_BY(mutex_);  // counts no elements of admit()
  client::GateTimes times_ PENSTOCK_GUARDED_BY(mutex_);

  std::deque<Entry> waiting_ PENSTOCK_GUARDED_BY(mutex_);
  OpenRun open_ PENSTOCK_GUARDED_BY(mutex_);
  Reservation open_reservation_ PENSTOCK_GUARDED_BY(mutex_);
  std::deque<Ready> ready_ PENSTOCK_GUARDED_BY(mutex_);
  EventNanos watermark_ PENSTOCK_GUARDED_BY(mutex_) = kUntimed;

  std::thread::id passer_ PENSTOCK_GUARDED_BY(mutex_);
  std::size_t flushing_ PENSTOCK_GUARDED_BY(mutex_) = 0;  // threads in flush()
  std::condition_variable has_passed_;
  std::optional<Flight> flight_ PENSTOCK_GUARDED_BY(mutex_);    // while elements are in flight or wait
  std::shared_ptr<void> expected_ PENSTOCK_GUARDED_BY(mutex_);  // makes Client::close() wait for open_ and ready_

  alignas(64) std::atomic<std::size_t> freed_{0};  // slots that the core still counts
  std::atomic<std::size_t> freed_admitted_{0};
  std::atomic<std::size_t> freed_bytes_{0};
  std::atomic<bool> any_waits_{false};
};

}  // namespace

std::shared_ptr<ScatterGate> ScatterGate::create(GateLimits limits, PortPtr port, Shared<Graph> graph, Push push,
                                                 Pass pass, InCycle in_cycle, Shared<SequenceTracker> sequence) {
  return std::make_shared<GateDriver>(limits, std::move(port), std::move(graph), std::move(push), std::move(pass),
                                      std::move(in_cycle), std::move(sequence));
}

}  // namespace penstock::detail
