// A stream of scatter, map and an ordered gather. It uses the real core of the gate and the real queue. Its sink knows
// the correct results.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/core/in_flight.hpp"
#include "client/streams/ordered_queue.hpp"
#include "tests/support/simulation/client_process.hpp"
#include "tests/support/simulation/scatter.hpp"

namespace penstock::simulation {

// The tasks of an element.
enum class Shape : std::uint8_t {
  kTask,        // one task
  kChain,       // two tasks, the second on the result of the first
  kPairs,       // two tasks, the second on the results of this element and the previous one
  kLong,        // three tasks, each on the result of the previous one
  kFilter,      // as kChain, but the first result may drop the element
  kAccumulate,  // as kChain, but the second task also gets the last result of its key
};

struct StreamSpec {
  std::uint64_t number = 0;
  std::uint64_t elements = 0;
  Duration begin{};   // the time of the first element
  Duration period{};  // the minimum time between two elements
  client::InFlightLimits window;
  Function function;
  Shape shape = Shape::kTask;
  Function second;  // for all tasks except the first
  std::vector<std::string> modules;
  std::uint64_t keys = 1;        // of kAccumulate
  Duration abandon_after{};      // then it cancels its tasks and ends; 0: never
  client::PlanTerms terms = {};  // of all its tasks
  bool uses_model = false;       // its functions need a broadcast value
  unsigned near_percent = 0;     // elements whose first task prefers one worker
  bool pinned = false;           // the worker is the only one that may run it
  unsigned cancel_percent = 0;
  unsigned renew_percent = 0;  // elements that begin a new plan
  unsigned slow_sink_percent = 0;
  std::size_t longest_run = 1;   // of elements that enter together; only for Shape::kTask
  unsigned block_percent = 100;  // of those, which enter as the results of a block. The gate forms runs of the others.
  Duration deadline{};           // of each first task; 0: none
};

class Stream {
 public:
  Stream(Environment& environment, ClientProcess& client, StreamSpec spec);
  ~Stream();  // the client may have died, but must still exist
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  void start();
  bool is_done() const { return ended_; }
  std::uint64_t delivered() const { return delivered_; }
  std::size_t in_flight() const {
    return scatter_->in_flight().elements() + scatter_->in_flight().bytes() + (scatter_->is_busy() ? 1 : 0);
  }
  void forget_plan() {
    plan_.reset();
    second_plan_.reset();
    before_.reset();
    keys_.clear();
  }
  std::string progress() const;

 private:
  // A task, and the tasks whose results it needs.
  struct Link;
  using LinkPtr = std::shared_ptr<Link>;
  struct Link {
    std::vector<LinkPtr> on;
    std::string input;  // its own part; the results of the other tasks follow
    Function function;
    bool pinned = false;
    detail::CellPtr task = nullptr;  // null before it is submitted
    detail::CellPtr result = nullptr;
    std::size_t missing = 0;
    std::uint64_t key = 0;
  };
  struct Key {
    detail::CellPtr last = nullptr;  // the result of its newest element
    std::string state = {};
    std::string delivered = {};  // the state, as the sink knows it
  };
  struct Emitted {
    std::uint64_t index;
    LinkPtr last;
    bool cancelled = false;
    detail::CellPtr run = nullptr;  // the cell of its run, if it entered in one
    bool run_cancelled = false;     // its outcome may have been faster
  };
  // The expected result of an element's tasks.
  struct Expected {
    std::string value;
    std::string raises;  // the input that makes a task fail; empty: none
    bool hangs = false;  // and is not raised, but times out
    bool kills = false;
    bool pinned = false;
    std::vector<std::string> inputs;  // own parts of the inputs
    std::vector<std::string> asked;   // own parts of the inputs of tasks that they submit
  };

  Scatter::Stream calls_of_scatter();
  void schedule_emit();
  void emit();
  void emit_some();
  void submit_one(detail::Ticket ticket, std::string input);
  void submit_run(detail::Ticket ticket, std::vector<std::string> inputs);
  std::string input_of(std::uint64_t index) const;
  void deliver_of_run(const detail::Outcome& outcome);
  void renew_plans();
  LinkPtr first_link(std::string input);
  LinkPtr follow(std::vector<LinkPtr> on, char kind, detail::Want want);
  void submit(const LinkPtr& link, detail::Want want);
  static void forget_what_it_is_on(Link& link);
  std::string run(const Link& link, Expected& expected);
  bool drops(const std::string& value) const;
  void cancel_one();
  void cancel(Emitted& chosen);
  void abandon();
  void pump();
  void deliver(const detail::OrderedQueue::Item& item);
  void check(const Emitted& emitted, const detail::Outcome& outcome);
  void check(const Emitted& emitted, const Expected& expected, const scheduler::Failure& failure);
  void fail(const std::string& problem);

  template <class Callback>
  void after(Duration delay, Callback callback);

  Environment& environment_;
  ClientProcess& client_;
  const LifePtr life_;
  StreamSpec spec_;
  std::map<std::uint64_t, Key> keys_;
  ClientProcess::PlanPtr plan_;
  ClientProcess::PlanPtr second_plan_;
  Function function_;
  Function second_;
  LinkPtr before_;  // the first task of the previous element
  const std::shared_ptr<Scatter> scatter_;
  std::shared_ptr<detail::OrderedQueue> queue_;
  std::deque<Emitted> emitted_;  // elements that were emitted but not delivered, in order
  std::uint64_t next_ = 0;
  std::uint64_t submitted_ = 0;
  std::uint64_t delivered_ = 0;
  TimePoint next_emit_;
  bool emit_scheduled_ = false;
  bool ended_ = false;
};

}  // namespace penstock::simulation
