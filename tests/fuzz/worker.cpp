// Sends messages of a scheduler to the worker's core, while its tasks run, wait and finish, and connections end. The
// plans are bound and run as on a real worker. Stored inputs are not read, because messages contain their locations.
#include <map>

#include "penstock/detail/tasks/bound_plan.hpp"
#include "penstock/task.hpp"
#include "tests/fuzz/fields.hpp"
#include "tests/fuzz/messages.hpp"
#include "worker/wire.hpp"

namespace penstock::fuzz::into_worker {
namespace {

using namespace worker;

enum Step : std::uint32_t {
  kInbox = 1,
  // The number chooses the thread.
  kFinish,
  kWaitOrGoOn,
  kOverdue,
  kHeartbeat,
  kConnection,  // it ends, or the next one begins
  kLeave,
};

// Does the work of the driver, without threads and sockets.
class Process {
 public:
  Process() { switch_connection(); }

  void take(const Field& step) {
    if (step.id == kInbox) return receive(step.bytes);
    if (step.id == kHeartbeat) return handle(StatusDue{});
    if (step.id == kConnection) return switch_connection();
    if (step.id == kLeave) return handle(LeaveRequested{step.number % 2 == 1});
    if (threads_.empty()) return;
    auto& [number, thread] = *std::next(threads_.begin(), static_cast<std::ptrdiff_t>(step.number % threads_.size()));
    if (step.id == kFinish) return finish(number);
    if (step.id == kWaitOrGoOn) return wait_or_go_on(number, thread);
    if (step.id == kOverdue) return handle(TaskOverdue{number, timed_out(*thread.plan, "", "")});
  }

  void finish_all() {
    while (!threads_.empty()) finish(threads_.begin()->first);
    const Snapshot end = core_.snapshot();
    PENSTOCK_CHECK(end.running == 0 && end.waiting == 0 && end.queued == 0 && end.plans == plans_.size());
  }

 private:
  struct Thread {
    enum class State : std::uint8_t { kRuns, kWaits, kWantsOn };
    std::shared_ptr<const RunnablePlan> plan;
    std::string input;
    State state = State::kRuns;
  };

  void switch_connection() {
    is_up_ = !is_up_;
    handle(is_up_ ? Event(Connected{}) : Event(Disconnected{}));
    is_up_ = core_.snapshot().connected;  // not after it has left
    plans_.clear();
  }

  void receive(std::string_view bytes) {
    if (!is_up_) return;
    wire::WorkerInbox inbox;
    if (!proto_frame::decode(buffer_of(bytes), inbox)) return switch_connection();
    Inbound inbound;
    wire::decode(inbox, bind_stages, inbound);
    handle(SchedulerHeard{inbound.clock});
    for (Inbound::Plan& plan : inbound.plans) {
      plans_[plan.plan] = std::move(plan.runnable);
      handle(PlanArrived{plan.plan});
    }
    for (TaskArrived& task : inbound.tasks) handle(std::move(task));
    for (const InputSkipped& skip : inbound.skips) handle(skip);
    handle(Tick{});
    handle(TasksCancelled{std::move(inbound.cancels)});
    for (const PlanId plan : inbound.forgotten) handle(PlanForgotten{plan});
    if (inbox.batch.retire()) handle(LeaveRequested{});
  }

  void finish(std::uint32_t number) {
    const Thread thread = std::move(threads_.extract(number).mapped());
    if (thread.state != Thread::State::kRuns) handle(ThreadGoesOn{number});
    handle(ThreadFinished{number, thread.plan->run(thread.input)});
    if (!threads_.contains(number) && core_.has_spare_thread()) core_.remove_thread(number);
  }

  void wait_or_go_on(std::uint32_t number, Thread& thread) {
    if (thread.state == Thread::State::kWaits) {
      thread.state = Thread::State::kWantsOn;
      handle(ThreadWantsOn{number});
    } else if (thread.state == Thread::State::kRuns && core_.may_wait()) {
      if (core_.needs_thread_to_wait()) core_.add_thread();
      thread.state = Thread::State::kWaits;
      handle(ThreadWaits{number});
    }
  }

  void handle(Event&& event) {
    std::vector<Action> actions;
    core_.handle(std::move(event), now_ += std::chrono::milliseconds(1), actions);
    core_.check_invariants();
    Outbound outbound;
    for (Action& action : actions) {
      if (const auto* const task = std::get_if<Execute>(&action))
        PENSTOCK_CHECK(threads_.emplace(task->thread, Thread{plans_.at(task->plan), std::string(task->input)}).second);
      if (const auto* const go_on = std::get_if<GoOn>(&action)) threads_.at(go_on->thread).state = Thread::State::kRuns;
      if (const auto* const drop = std::get_if<DropPlan>(&action)) PENSTOCK_CHECK(plans_.erase(drop->plan) == 1);
      if (auto* const done = std::get_if<SendDone>(&action)) outbound.done.push_back(std::move(*done));
    }
    wire::WorkerBatch message;
    wire::encode(outbound, {}, message);
  }

  Core core_{{.threads = 2, .max_queued = 6}};
  bool is_up_ = false;
  TimePoint now_;
  std::map<PlanId, std::shared_ptr<const RunnablePlan>> plans_;
  std::map<std::uint32_t, Thread> threads_;  // that have a task
};

void run(std::string_view input) {
  Process process;
  for (const Field& step : fields_of(input)) process.take(step);
  process.finish_all();
}

Field inbox(const std::string& text) { return {kInbox, batch_bytes<v1::WorkerInbox>(text)}; }

// The plan and four of its tasks.
Field tasks(const std::string& plan, std::string_view input) {
  std::string text = "plans {plan: 1 definition: " + nested<v1::Plan>(plan) + "} ";
  for (const char* const task : {"task: 1", "task: 2", "task: 3", "task: 4 pinned: true"})
    text += "runs {" + std::string(task) + " attempt: 1 plan: 1 client: 1 input: " + literal(input) + "} ";
  return inbox(text);
}

std::string registered_stage() {
  const auto repeat = [](const std::string& text, const std::vector<int>& counts) {
    return std::string(counts.size(), text.at(0));
  };
  const detail::StageSpec spec = detail::map_stage<std::string>(repeat, std::vector<int>{1, 2});
  const detail::Stage stage = *detail::make_stage(*spec.entry, spec.constants);
  return "stages {module: " + literal(stage.module) + " offset: " + std::to_string(stage.offset) +
         " signature: " + literal(stage.signature) + " constants: " + literal(stage.constants) + "} ";
}

Seeds seeds() {
  const std::string store = "stages {function: 'penstock.store'} ";
  std::string text;
  encode(std::string("text"), text);
  return {bytes_of({tasks(store + "timeout_ns: 1000 grace_ns: 1000 priority: 1", "input"),
                    {kWaitOrGoOn},
                    {kWaitOrGoOn},
                    inbox("cancels: 3 forget_plans: 1 free {task: 1} gone_clients: 1"),
                    {kOverdue, 1},
                    {kFinish, 1}}),
          bytes_of({tasks(store + "batched: true runs: true longest_run_ns: 20000000", task_batch({"a", "", "c"})),
                    {kHeartbeat},
                    {kHeartbeat},
                    {kFinish},
                    inbox("retire: true")}),
          bytes_of({tasks("stages {function: 'penstock.share' constants: 'model'}", "weights"),
                    {kFinish},
                    {kConnection},
                    {kConnection},
                    {kLeave, 1}}),
          bytes_of({tasks(registered_stage(), text)}),
          bytes_of({tasks(registered_stage() + registered_stage() + "batched: true", task_batch({text, "short"}))})};
}

const Registration kRegistration({"worker", InputForm::kFields, run, seeds});

}  // namespace
}  // namespace penstock::fuzz::into_worker
