#include "client/streams/scatter_gate.hpp"

#include <algorithm>
#include <atomic>
#include <optional>
#include <thread>
#include <utility>

#include "client/core/in_flight.hpp"
#include "client/streams/open_run.hpp"
#include "proto/limits.hpp"

namespace penstock::detail {
namespace {

// Half of the tasks that may wait for one worker with one thread. Further ones are refused.
constexpr std::size_t kMostOfOneWorker = 2048;

class Gate final : public ScatterGate, public std::enable_shared_from_this<Gate> {
 public:
  Gate(GateLimits limits, PortPtr port, Shared<Graph> graph, Push push, Pass pass, InCycle in_cycle)
      : port_(std::move(port)),
        loop_(port_->loop()),
        graph_(std::move(graph)),
        push_(std::move(push)),
        pass_(std::move(pass)),
        in_cycle_(std::move(in_cycle)),
        in_flight_({limits.elements, limits.bytes}) {}

  bool join_run(std::string_view bytes, Origin& origin, const Delivery& delivery) override {
    const std::size_t size = bytes.size();
    if (size > OpenRun::kMostCopied) return false;
    const MutexLock lock(mutex_);
    if (open_.empty() || open_.size() + 1 >= run_length_ || open_.bytes() + size >= run_bytes_ || !waiting_.empty() ||
        !makes_runs_ || !has_room(size))
      return false;
    take(size, 1);
    open_.add_copy(bytes, delivery.stamp(), std::move(origin));
    return true;
  }

  void enter(Payload&& bytes, Origin&& origin, Delivery& delivery) override {
    std::optional<RemoteElement> at_once;
    {
      const MutexLock lock(mutex_);
      if (!waiting_.empty() || (passing() && !makes_runs_) || !has_room(bytes.size())) {
        if (waiting_.empty() && !has_room(bytes.size())) full_ = true;
        const bool waits = may_wait(delivery);
        wait({std::move(bytes), std::move(origin), waits ? delivery.hold() : Delivery(delivery.stamp()), {}});
      } else {
        at_once = let_in(std::move(bytes), std::move(origin), delivery);
        if (at_once && (passing() || !ready_.empty())) make_ready(*std::exchange(at_once, std::nullopt));
        if (!at_once && ready_.empty()) return;
      }
      if (!begin_passing()) return;
    }
    if (at_once) push_(*std::exchange(at_once, std::nullopt), delivery);
    pass(Which::kAll);
  }

  void enter(Mark mark, Delivery& delivery) override {
    pass_open_run();
    {
      const MutexLock lock(mutex_);
      if (passing() || !waiting_.empty()) return wait({{}, {}, delivery.hold(), mark});
    }
    pass_(mark, delivery);
  }

  void enter_watermark(EventNanos watermark) override {
    {
      const MutexLock lock(mutex_);
      watermark_ = watermark;
      if (!flight_) flight_.emplace(graph_);
      if (!open_.empty() || !waiting_.empty() || !begin_passing()) return;
    }
    pass(Which::kReady);
  }

  // Another thread may be passing the elements. That takes only a moment, because the nodes just submit tasks.
  void flush() override {
    const std::uint64_t readied = pass_open_run();
    while (true) {
      {
        const MutexLock lock(mutex_);
        if (pushed_ >= readied || passer_ == std::this_thread::get_id()) return;
      }
      std::this_thread::sleep_for(std::chrono::microseconds(20));
    }
  }

  void make_no_runs() override {
    {
      const MutexLock lock(mutex_);
      makes_runs_ = false;
    }
    flush();
  }

  void keep_runs_short() override {
    const MutexLock lock(mutex_);
    in_flight_.keep_runs_short();
    adapt();
  }

  void admit(std::size_t elements) override {
    const MutexLock lock(mutex_);
    take(0, elements);
    ++tickets_;
  }

  void set_max_in_flight(std::size_t elements) override {
    const MutexLock lock(mutex_);
    in_flight_.set_elements(elements);
    adapt();
  }

  void fit_one_worker() override {
    const MutexLock lock(mutex_);
    in_flight_.set_most(kMostOfOneWorker);
    adapt();
  }

  void fit_batches(std::size_t size) override {
    const unsigned threads = port_->threads();
    const MutexLock lock(mutex_);
    in_flight_.fit_batches(size, threads);
    adapt();
  }

  std::size_t in_flight() const override {
    const MutexLock lock(mutex_);
    return in_flight_.elements() - freed_;
  }

  std::size_t capacity() const override {
    const MutexLock lock(mutex_);
    return in_flight_.capacity();
  }

  InFlightReport report() override {
    const Clock::time_point now = Clock::now();
    const MutexLock lock(mutex_);
    collect_freed();
    const std::uint64_t finished = entered_ - in_flight_.elements();
    while (!counts_.empty() && counts_.front().entered <= finished) counts_.pop_front();
    const auto ns = [now](Clock::time_point since) {
      return static_cast<std::uint64_t>(std::chrono::nanoseconds(now - since).count());
    };
    InFlightReport report{in_flight_.elements(), in_flight_.capacity(), finished, blocked_.ns};
    if (!waiting_.empty()) report.blocked_ns += ns(blocked_.since);
    if (!counts_.empty()) report.oldest_ns = ns(counts_.front().at);
    if (counts_.empty() || counts_.back().entered < entered_) counts_.push_back({now, entered_});
    return report;
  }

  const std::shared_ptr<Loop>& loop() const override { return loop_; }

  // Takes no lock while no emit() waits, so that the threads of emit() and gather() do not meet for each element.
  void free_slots(std::size_t elements, std::size_t bytes) override {
    freed_bytes_.fetch_add(bytes, std::memory_order_relaxed);  // published by the next line
    freed_ += elements;
    if (any_waits_) go_on(0);
  }

  void leave() override { go_on(1); }

  void observe(Duration run, std::size_t result_bytes, std::size_t elements) override {
    const unsigned threads = port_->threads();
    const MutexLock lock(mutex_);
    in_flight_.observe(run, result_bytes, threads, elements);
    adapt();
  }

 private:
  // Waiting elements complete their emit() when they pass, which can run users' functions.
  enum class Which { kAll, kReady };

  struct Waiting {
    Payload bytes;
    Origin origin;
    Delivery delivery;
    std::optional<Mark> mark;  // instead of an element
  };

  // Whether this emit may wait for a slot. If an outcome brings its own scatter more elements, it
  // cannot wait, because it holds a slot itself. The same is true if a function that handles the outcome emits them.
  bool may_wait(const Delivery& delivery) const PENSTOCK_REQUIRES(mutex_) {
    const Delivery* const outcome = OutcomeDelivery::in_progress();
    if (outcome == nullptr) return !delivery.came_round() || !in_cycle_();
    return outcome->id() == delivery.id() && !in_cycle_();
  }

  // After the limit was reached, a quarter of the slots must be free. So an emitting thread wakes once for many
  // elements and not once for each.
  bool may_pass() PENSTOCK_REQUIRES(mutex_) {
    if (waiting_.empty()) return false;
    collect_freed();
    if (full_ && in_flight_.elements() > in_flight_.capacity() * 3 / 4) return false;
    return waiting_.front().mark || has_room(waiting_.front().bytes.size());
  }

  void collect_freed() PENSTOCK_REQUIRES(mutex_) {
    const std::size_t elements = freed_.exchange(0);
    in_flight_.release(freed_bytes_.exchange(0), elements);
  }

  bool has_room(std::size_t bytes) PENSTOCK_REQUIRES(mutex_) {
    if (in_flight_.has_room(bytes)) return true;
    collect_freed();
    return in_flight_.has_room(bytes);
  }

  // The thread that passes, or the next one that frees a slot, checks afterwards whether it may pass.
  void wait(Waiting next) PENSTOCK_REQUIRES(mutex_) {
    close_run();
    if (waiting_.empty()) blocked_.since = Clock::now();
    waiting_.push_back(std::move(next));
    any_waits_ = true;
  }

  void take(std::size_t bytes, std::size_t elements) PENSTOCK_REQUIRES(mutex_) {
    if (!flight_) flight_.emplace(graph_);
    in_flight_.take(bytes, elements);
    entered_ += elements;
  }

  // Takes a slot. Returns the element unless it has joined the open run.
  std::optional<RemoteElement> let_in(Payload&& bytes, Origin&& origin, const Delivery& delivery)
      PENSTOCK_REQUIRES(mutex_) {
    // An element above 4 GiB is too large to be sent anyway.
    const auto size = static_cast<std::uint32_t>(std::min<std::size_t>(bytes.size(), UINT32_MAX));
    take(size, 1);
    if (!fits_run(bytes) || (open_.empty() && needs_work())) {
      close_run();
      ++tickets_;
      Ticket ticket(shared_from_this(), {{delivery.stamp(), std::move(origin), size}});
      return RemoteElement{std::move(ticket), std::move(bytes), nullptr, nullptr};
    }
    if (open_.empty()) open_run(size);
    open_.add(std::move(bytes), delivery.stamp(), std::move(origin));
    if (open_.size() >= run_length_ || open_.bytes() >= run_bytes_) close_run();
    return std::nullopt;
  }

  // ---- runs

  void adapt() PENSTOCK_REQUIRES(mutex_) {
    run_length_ = in_flight_.run_length();
    run_bytes_ = in_flight_.run_bytes();
  }

  bool fits_run(const Payload& bytes) const PENSTOCK_REQUIRES(mutex_) {
    return makes_runs_ && run_length_ > 1 && !bytes.memory() && bytes.size() <= client::kLargestInRun;
  }

  bool needs_work() const PENSTOCK_REQUIRES(mutex_) { return tickets_ < in_flight_.useful_threads(); }

  void open_run(std::size_t first_bytes) PENSTOCK_REQUIRES(mutex_) {
    open_.reserve(std::min({2 * last_length_, run_length_, run_bytes_ / (first_bytes + 1) + 1}), first_bytes);
    leaves_at_ = Clock::now() + proto_limits::kLongestHold;
    if (!expected_) expected_ = port_->expect_task(0);
    if (!std::exchange(is_reminded_, true)) remind_at(leaves_at_);
  }

  void close_run() PENSTOCK_REQUIRES(mutex_) {
    if (open_.empty()) return;
    last_length_ = open_.size();
    ++tickets_;
    make_ready(std::exchange(open_, {}).close(shared_from_this()));
  }

  void make_ready(RemoteElement element) PENSTOCK_REQUIRES(mutex_) {
    if (!expected_) expected_ = port_->expect_task(0);
    ready_.push_back(std::move(element));
    ++readied_;
  }

  // Returns readied_. If another thread is passing elements, it also passes this run.
  std::uint64_t pass_open_run() {
    std::uint64_t readied = 0;
    {
      const MutexLock lock(mutex_);
      close_run();
      readied = readied_;
      if (ready_.empty() || !begin_passing()) return readied;
    }
    pass(Which::kReady);
    return readied;
  }

  // Not with a timer of the loop, which a slow sink may block.
  void remind_at(TimePoint at) {
    port_->remind(at, [weak = weak_from_this()](TimePoint now) {
      if (const auto self = weak.lock()) self->close_run_if_due(now);
    });
  }

  void close_run_if_due(TimePoint now) {
    {
      const MutexLock lock(mutex_);
      if (!open_.empty() && leaves_at_ > now) return remind_at(leaves_at_);
      is_reminded_ = false;
      if (open_.empty()) return;
    }
    if (const auto hold = GraphHold::if_alive(graph_)) pass_open_run();
  }

  // ---- passing elements on

  void go_on(std::size_t tickets) {
    std::optional<Flight> landed;  // after the lock
    {
      const MutexLock lock(mutex_);
      tickets_ -= tickets;
      landed = flight_if_over();
      if (passing() || !((!open_.empty() && needs_work()) || may_pass()) || std::exchange(posted_, true)) return;
    }
    // Not on this thread, which may not be allowed to run the graph.
    loop_->post([self = shared_from_this()] {
      if (const auto hold = GraphHold::if_alive(self->graph_)) self->pass_posted();
    });
  }

  void pass_posted() {
    {
      const MutexLock lock(mutex_);
      posted_ = false;
      if (!begin_passing()) return;
    }
    pass(Which::kAll);
  }

  bool passing() const PENSTOCK_REQUIRES(mutex_) { return passer_ != std::thread::id(); }
  // Only one thread passes elements at a time, so that they stay in order. If this returns true, call pass().
  bool begin_passing() PENSTOCK_REQUIRES(mutex_) {
    if (passing()) return false;
    passer_ = std::this_thread::get_id();
    return true;
  }

  // Waiting elements count as in flight for drain().
  std::optional<Flight> flight_if_over() PENSTOCK_REQUIRES(mutex_) {
    if (tickets_ > 0 || !open_.empty() || !waiting_.empty() || passing()) return std::nullopt;
    return std::exchange(flight_, std::nullopt);
  }

  void pass(Which which) {
    std::optional<Flight> landed;  // these end after the lock
    std::shared_ptr<void> expected;
    while (true) {
      std::optional<RemoteElement> element;
      Waiting next;
      bool has_emit = false;
      {
        const MutexLock lock(mutex_);
        pushed_ = readied_ - ready_.size();
        if (needs_work() || (!waiting_.empty() && (waiting_.front().mark || !may_pass()))) close_run();
        if (!ready_.empty()) {
          element = std::move(ready_.front());
          ready_.pop_front();
        } else if (watermark_ && open_.empty() &&
                   (waiting_.empty() || (waiting_.size() == 1 && waiting_.front().mark))) {
          next.mark = Mark::watermark(*std::exchange(watermark_, std::nullopt));
        } else if (which == Which::kAll && may_pass()) {
          next = take_waiting();
          has_emit = true;
          if (!next.mark) element = let_in(std::move(next.bytes), std::move(next.origin), next.delivery);
          if (element && !ready_.empty()) make_ready(*std::exchange(element, std::nullopt));
        } else {
          passer_ = {};
          landed = flight_if_over();
          if (open_.empty()) expected = std::move(expected_);
          if (which == Which::kAll || waiting_.empty()) return;
          break;
        }
      }
      if (next.mark) pass_(*next.mark, next.delivery);
      if (element) push_(*std::move(element), next.delivery);
      if (has_emit) continue;
      std::move(next.delivery).finish([graph = graph_](std::exception_ptr error) {
        if (error) graph->report(std::move(error));
      });
    }
    go_on(0);
  }

  Waiting take_waiting() PENSTOCK_REQUIRES(mutex_) {
    full_ = false;
    Waiting next = std::move(waiting_.front());
    waiting_.pop_front();
    if (!waiting_.empty()) return next;
    any_waits_ = false;
    blocked_.ns += static_cast<std::uint64_t>(std::chrono::nanoseconds(Clock::now() - blocked_.since).count());
    return next;
  }

  const PortPtr port_;
  const std::shared_ptr<Loop> loop_;
  const Shared<Graph> graph_;
  const Push push_;
  const Pass pass_;
  const InCycle in_cycle_;

  mutable Mutex mutex_;
  client::InFlight in_flight_ PENSTOCK_GUARDED_BY(mutex_);
  // At most one for each emit() in progress, except in cycles.
  std::deque<Waiting> waiting_ PENSTOCK_GUARDED_BY(mutex_);
  std::thread::id passer_ PENSTOCK_GUARDED_BY(mutex_);  // the thread that is letting elements in
  bool posted_ PENSTOCK_GUARDED_BY(mutex_) = false;     // the loop is going to call pass_posted()
  bool full_ PENSTOCK_GUARDED_BY(mutex_) = false;       // the limit was reached; cleared when a quarter of it is free
  std::optional<Flight> flight_ PENSTOCK_GUARDED_BY(mutex_);  // while elements are in flight or wait
  std::size_t tickets_ PENSTOCK_GUARDED_BY(mutex_) = 0;       // of single elements and runs that are in flight

  std::optional<EventNanos> watermark_ PENSTOCK_GUARDED_BY(mutex_);  // that has not passed yet
  OpenRun open_ PENSTOCK_GUARDED_BY(mutex_);
  std::deque<RemoteElement> ready_ PENSTOCK_GUARDED_BY(mutex_);  // have their slots, and come before the open run
  std::uint64_t readied_ PENSTOCK_GUARDED_BY(mutex_) = 0;        // the entries that ready_ has had
  std::uint64_t pushed_ PENSTOCK_GUARDED_BY(mutex_) = 0;         // of them
  std::shared_ptr<void> expected_ PENSTOCK_GUARDED_BY(mutex_);   // makes Client::close() wait for open_ and ready_
  std::size_t run_length_ PENSTOCK_GUARDED_BY(mutex_) = 1;
  std::size_t run_bytes_ PENSTOCK_GUARDED_BY(mutex_) = 0;
  std::size_t last_length_ PENSTOCK_GUARDED_BY(mutex_) = 1;
  TimePoint leaves_at_ PENSTOCK_GUARDED_BY(mutex_);
  bool is_reminded_ PENSTOCK_GUARDED_BY(mutex_) = false;
  bool makes_runs_ PENSTOCK_GUARDED_BY(mutex_) = true;

  alignas(64) std::atomic<std::size_t> freed_{0};  // slots that in_flight_ still counts
  std::atomic<std::size_t> freed_bytes_{0};
  std::atomic<bool> any_waits_{false};

  // For report():
  using Clock = std::chrono::steady_clock;
  struct Count {
    Clock::time_point at;
    std::uint64_t entered;  // by then
  };
  alignas(64) std::uint64_t entered_ PENSTOCK_GUARDED_BY(mutex_) = 0;  // elements
  // Of earlier calls, if elements that had entered by then are still in flight.
  std::deque<Count> counts_ PENSTOCK_GUARDED_BY(mutex_);
  struct Blocked {
    Clock::time_point since;  // while an emit() waits
    std::uint64_t ns = 0;     // of earlier waits
  };
  Blocked blocked_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace

constinit thread_local const Delivery* OutcomeDelivery::current = nullptr;

std::shared_ptr<ScatterGate> ScatterGate::create(GateLimits limits, PortPtr port, Shared<Graph> graph, Push push,
                                                 Pass pass, InCycle in_cycle) {
  return std::make_shared<Gate>(limits, std::move(port), std::move(graph), std::move(push), std::move(pass),
                                std::move(in_cycle));
}

Ticket Room::admit(std::vector<Ticket::Element> elements) {
  {
    const MutexLock lock(mutex_);
    made_ += elements.size();
  }
  gate_->admit(elements.size());
  return {shared_from_this(), std::move(elements)};
}

void Room::wait(Delivery& delivery) {
  const MutexLock lock(mutex_);
  if (made_ > gate_->capacity()) waiting_.push_back(delivery.hold());
}

void Room::free_slots(std::size_t elements, std::size_t bytes) {
  gate_->free_slots(elements, bytes);
  std::vector<Delivery> over;
  {
    const MutexLock lock(mutex_);
    made_ -= elements;
    if (waiting_.empty() || made_ > gate_->capacity()) return;
    over = std::exchange(waiting_, {});
  }
  // Not on this thread, which may not be allowed to run the graph.
  gate_->loop()->post([over = std::move(over)]() mutable { over.clear(); });
}

}  // namespace penstock::detail
