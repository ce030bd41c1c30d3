#include "client/streams/scatter_gate.hpp"

#include <optional>
#include <utility>

#include "client/core/in_flight.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {
namespace {

class Gate;

// Half of the tasks that may wait for one worker with one thread. Further ones are refused.
constexpr std::size_t kMostOfOneWorker = 2048;

}  // namespace

class Ticket {
 public:
  Ticket(std::shared_ptr<Gate> gate, std::size_t bytes, Origin origin, Stamp stamp)
      : gate_(std::move(gate)), bytes_(bytes), origin_(std::move(origin)), stamp_(std::move(stamp)) {}
  ~Ticket();
  void observe(Duration run, std::size_t result_bytes);
  const Stamp& stamp() const { return stamp_; }
  const Origin& origin() const { return origin_; }

 private:
  std::shared_ptr<Gate> gate_;
  std::size_t bytes_;
  const Origin origin_;
  Stamp stamp_;
};

namespace {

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

  void enter(Payload bytes, Origin origin, Delivery& delivery) override {
    {
      const MutexLock lock(mutex_);
      if (passing_ || !waiting_.empty() || !in_flight_.has_room(bytes.size())) {
        if (!passing_) full_ = true;
        if (waiting_.empty()) blocked_.since = Clock::now();
        const bool waits = may_wait(delivery);
        waiting_.push_back(
            {std::move(bytes), std::move(origin), waits ? delivery.hold() : Delivery(delivery.stamp()), {}});
        return;
      }
      passing_ = true;
      take(bytes.size());
    }
    let_in(std::move(bytes), std::move(origin), delivery);
    pass_waiting();
  }

  void enter(Mark mark, Delivery& delivery) override {
    {
      const MutexLock lock(mutex_);
      if (passing_ || !waiting_.empty()) {
        if (waiting_.empty()) blocked_.since = Clock::now();
        waiting_.push_back({{}, {}, delivery.hold(), mark});
        return;
      }
    }
    pass_(mark, delivery);
  }

  TicketPtr admit(Stamp stamp, Origin origin) override {
    {
      const MutexLock lock(mutex_);
      take(0);
    }
    return std::make_shared<Ticket>(shared_from_this(), 0, std::move(origin), std::move(stamp));
  }

  void set_max_in_flight(std::size_t elements) override {
    const MutexLock lock(mutex_);
    in_flight_.set_elements(elements);
  }

  void fit_one_worker() override {
    const MutexLock lock(mutex_);
    in_flight_.set_most(kMostOfOneWorker);
  }

  std::size_t in_flight() const override {
    const MutexLock lock(mutex_);
    return in_flight_.elements();
  }

  std::size_t capacity() const override {
    const MutexLock lock(mutex_);
    return in_flight_.capacity();
  }

  InFlightReport report() override {
    const Clock::time_point now = Clock::now();
    const MutexLock lock(mutex_);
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

  void leave(std::size_t bytes) {
    Flight landed;  // after the lock
    {
      const MutexLock lock(mutex_);
      in_flight_.release(bytes);
      landed = flight_if_over();
      if (passing_ || waiting_.empty() || !may_pass()) return;
      passing_ = true;
    }
    // Not on this thread, which may not be allowed to run the graph.
    loop_->post([self = shared_from_this()] {
      if (auto hold = GraphHold::if_alive(self->graph_)) self->pass_waiting();
    });
  }

  void observe(Duration run, std::size_t result_bytes) {
    const unsigned threads = port_->threads();
    const MutexLock lock(mutex_);
    in_flight_.observe(run, result_bytes, threads);
  }

 private:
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
  bool may_pass() const PENSTOCK_REQUIRES(mutex_) {
    if (full_ && in_flight_.elements() > in_flight_.capacity() * 3 / 4) return false;
    return waiting_.front().mark || in_flight_.has_room(waiting_.front().bytes.size());
  }

  void take(std::size_t bytes) PENSTOCK_REQUIRES(mutex_) {
    // Makes the new Flight before the old one ends, so that drain() does not return in between.
    if (in_flight_.elements() == 0) flight_ = Flight(graph_);
    in_flight_.take(bytes);
    ++entered_;
  }

  void let_in(Payload bytes, Origin origin, Delivery& delivery) {
    auto ticket = std::make_shared<Ticket>(shared_from_this(), bytes.size(), std::move(origin), delivery.stamp());
    push_({std::move(ticket), std::move(bytes), nullptr, nullptr}, delivery);
  }

  // Waiting elements count as in flight for drain().
  Flight flight_if_over() PENSTOCK_REQUIRES(mutex_) {
    return in_flight_.elements() == 0 && waiting_.empty() && !passing_ ? std::move(flight_) : Flight();
  }

  // Only the thread that set passing_ calls this, so that elements stay in order.
  void pass_waiting() {
    Flight landed;  // after the lock
    while (true) {
      Waiting next;
      {
        const MutexLock lock(mutex_);
        if (waiting_.empty() || !may_pass()) {
          passing_ = false;
          landed = flight_if_over();
          return;
        }
        full_ = false;
        next = std::move(waiting_.front());
        waiting_.pop_front();
        if (waiting_.empty()) {
          blocked_.ns += static_cast<std::uint64_t>(std::chrono::nanoseconds(Clock::now() - blocked_.since).count());
        }
        if (!next.mark) take(next.bytes.size());
      }
      if (next.mark) {
        pass_(*next.mark, next.delivery);
      } else {
        let_in(std::move(next.bytes), std::move(next.origin), next.delivery);
      }
    }
  }

  const PortPtr port_;
  const std::shared_ptr<Loop> loop_;
  const Shared<Graph> graph_;
  const Push push_;
  const Pass pass_;
  const InCycle in_cycle_;

  mutable Mutex mutex_;
  client::InFlight in_flight_ PENSTOCK_GUARDED_BY(mutex_);
  std::deque<Waiting> waiting_
      PENSTOCK_GUARDED_BY(mutex_);                    // at most one for each emit() in progress, except in cycles
  bool passing_ PENSTOCK_GUARDED_BY(mutex_) = false;  // a thread is letting elements in
  bool full_ PENSTOCK_GUARDED_BY(mutex_) = false;     // the limit was reached; cleared when a quarter of it is free
  Flight flight_ PENSTOCK_GUARDED_BY(mutex_);         // while elements are in flight or wait

  // For report():
  using Clock = std::chrono::steady_clock;
  struct Count {
    Clock::time_point at;
    std::uint64_t entered;  // by then
  };
  std::uint64_t entered_ PENSTOCK_GUARDED_BY(mutex_) = 0;  // elements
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

// Releases the token first. When drain() returns because this slot is free, no token may be left.
Ticket::~Ticket() {
  stamp_ = {};
  gate_->leave(bytes_);
}
void Ticket::observe(Duration run, std::size_t result_bytes) { gate_->observe(run, result_bytes); }

const Stamp& stamp_of(const TicketPtr& ticket) {
  static const Stamp none;
  return ticket ? ticket->stamp() : none;
}

const Origin& origin_of(const TicketPtr& ticket) {
  static const Origin none;
  return ticket ? ticket->origin() : none;
}

void observe(const TicketPtr& ticket, const Outcome& outcome) {
  if (!ticket) return;
  ticket->observe(outcome.run, outcome.bytes().size());
  if (outcome.error && is_outage(outcome.error)) ticket->stamp().token.mark_not_done();
}

std::shared_ptr<ScatterGate> ScatterGate::create(GateLimits limits, PortPtr port, Shared<Graph> graph, Push push,
                                                 Pass pass, InCycle in_cycle) {
  return std::make_shared<Gate>(limits, std::move(port), std::move(graph), std::move(push), std::move(pass),
                                std::move(in_cycle));
}

TicketPtr Room::admit(Stamp stamp, Origin origin) {
  {
    const MutexLock lock(mutex_);
    ++made_;
  }
  TicketPtr ticket = gate_->admit(std::move(stamp), std::move(origin));
  Ticket* const the_same = ticket.get();
  return {the_same, [ticket = std::move(ticket), room = shared_from_this()](Ticket*) mutable {
            ticket.reset();
            room->leave();
          }};
}

void Room::wait(Delivery& delivery) {
  const MutexLock lock(mutex_);
  if (made_ > gate_->capacity()) waiting_.push_back(delivery.hold());
}

void Room::leave() {
  std::vector<Delivery> over;
  {
    const MutexLock lock(mutex_);
    --made_;
    if (waiting_.empty() || made_ > gate_->capacity()) return;
    over = std::exchange(waiting_, {});
  }
  // Not on this thread, which may not be allowed to run the graph.
  gate_->loop()->post([over = std::move(over)]() mutable { over.clear(); });
}

}  // namespace penstock::detail
