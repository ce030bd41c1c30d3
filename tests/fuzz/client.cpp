// Sends messages of a scheduler to the client's core, while a program uses it, time passes and connections end. Every
// task must end exactly once.
#include <algorithm>
#include <chrono>
#include <map>

#include "client/core/core.hpp"
#include "client/wire.hpp"
#include "penstock/detail/task_port.hpp"
#include "tests/fuzz/fields.hpp"
#include "tests/fuzz/messages.hpp"

namespace penstock::fuzz::into_client {
namespace {

using namespace client;

enum Step : std::uint32_t {
  kInbox = 1,
  kSubmit,  // the number has the bits of SubmitFlag
  kWritten,
  kWait,        // milliseconds
  kConnection,  // it ends, or the next one begins
  // The number chooses the task, the read or the stored value.
  kCancel,
  kRead,
  kWantValue,
  kDropValue,
  kAsk,  // an odd number publishes a value
  kDropQuestion,
  kWithdraw,
  kDropBroadcast,
};

enum SubmitFlag : std::uint64_t { kPlanBits = 3, kStaysThere = 4, kTakesValue = 8, kIsRun = 16, kIsShared = 32 };

class OneStage final : public detail::Plan {
 public:
  const std::vector<detail::Stage>& stages() const override { return stages_; }
  const TaskOptions& options() const override { return options_; }

 private:
  std::vector<detail::Stage> stages_{{.module = "m", .function = "f"}};
  TaskOptions options_;
};

// Does the work of the driver and of a program, without threads and sockets.
class Program {
 public:
  Program() {
    const std::vector<PlanTerms> terms{{"plain"},
                                       {"retried", 2, std::chrono::milliseconds{5}},
                                       {"batched", 1, {}, 3},
                                       {"pinned", 0, {}, 0, std::make_shared<const std::string>("w")},
                                       {"store"},
                                       {"share"}};
    for (std::uint32_t i = 0; i < terms.size(); ++i) handle(PlanMade{PlanId{i + 1}, terms[i], plan_});
    handle(BroadcastMade{"model", PlanId{5}, PlanId{6}, Input{absl::Cord("weights")}});
    switch_connection();
  }

  void take(const Field& step) {
    switch (step.id) {
      case kInbox:
        return receive(step.bytes);
      case kSubmit:
        return submit(step.number);
      case kWritten:
        if (std::exchange(is_writing_, false)) handle(Written{});
        return;
      case kWait:
        now_ += std::chrono::milliseconds(step.number % 100'000);
        handle(Tick{});
        return handle(BeatDue{});
      case kConnection:
        return switch_connection();
      case kCancel:
        return cancel(step.number);
      case kRead:
        return finish_read(step.number);
      case kWantValue:
        if (!values_.empty()) handle(ValueWanted{values_[step.number % values_.size()], new_receiver(PlanId{})});
        return;
      case kDropValue:
        if (!values_.empty()) handle(ValueDropped{take_from(values_, step.number)});
        return;
      case kAsk:
        question_ = std::make_shared<Question>();
        return handle(Asked{question_, step.number % 2 == 1 ? "name" : ""});
      case kDropQuestion:
        return handle(QuestionDropped{step.number % 2 == 1 ? question_ : nullptr});
      case kWithdraw:
        return handle(NameWithdrawn{"name"});
      case kDropBroadcast:
        if (std::exchange(has_broadcast_, false)) handle(BroadcastDropped{"model"});
        return;
      default:
        return;
    }
  }

  void close() {
    if (is_up_) switch_connection();
    handle(Closed{FailureKind::kCancelled, "closed"});
    PENSTOCK_CHECK(std::ranges::all_of(tasks_, &Submitted::has_ended));
    PENSTOCK_CHECK(core_.load().tasks == 0 && core_.load().bytes == 0 && core_.load().plans == 0);
    while (!values_.empty()) take({kDropValue});
    take({kDropBroadcast});
    PENSTOCK_CHECK(core_.stored_values() == 0 && plan_.use_count() == 1);
  }

 private:
  struct Submitted {
    TaskId id;
    PlanId plan;
    Receiver receiver;
    bool has_ended = false;
  };

  template <class T>
  static T take_from(std::vector<T>& list, std::uint64_t number) {
    std::swap(list[number % list.size()], list.back());
    const T taken = list.back();
    list.pop_back();
    return taken;
  }

  // The core never looks at a receiver, so it need not be a cell.
  Receiver new_receiver(PlanId plan) {
    const auto owner = std::make_shared<char>();
    tasks_.push_back({core_.next_task(), plan, {owner, reinterpret_cast<detail::Cell*>(owner.get())}});
    return tasks_.back().receiver;
  }

  void switch_connection() {
    is_up_ = !is_up_;
    is_writing_ = false;
    handle(is_up_ ? Event(Connected{}) : Event(Disconnected{}));
  }

  void receive(std::string_view bytes) {
    if (!is_up_) return;
    wire::ClientInbox inbox;
    if (!proto_frame::decode(buffer_of(bytes), inbox)) return switch_connection();
    std::vector<Event> events;
    wire::decode(inbox, events);
    for (Event& event : events) handle(std::move(event));
  }

  void submit(std::uint64_t flags) {
    const PlanId plan{static_cast<std::uint32_t>(1 + (flags & kPlanBits))};
    Input input{absl::Cord("input")};
    input.is_run = (flags & kIsRun) != 0;
    const bool takes_value = !input.is_run && (flags & kTakesValue) != 0 && !values_.empty();
    if (takes_value) input.parts.push_back({1, values_[(flags >> 6) % values_.size()]});
    if (!takes_value && (flags & kIsShared) != 0) input.shared = plan_;
    const bool is_wanted_here = input.is_run || (flags & kStaysThere) == 0;
    handle(TaskSubmitted{plan, std::move(input), new_receiver(plan), is_wanted_here});
  }

  void cancel(std::uint64_t number) {
    if (tasks_.empty()) return;
    const Submitted& task = tasks_[number % tasks_.size()];
    handle(client::TaskCancelled{task.id, task.receiver.get()});
  }

  void finish_read(std::uint64_t number) {
    if (reads_.empty()) return;
    const auto end = static_cast<ValueRead::End>(number % 3);
    const SharedText bytes = end == ValueRead::End::kRead ? std::make_shared<std::string_view>("value") : nullptr;
    handle(ValueRead{take_from(reads_, number / 3), end, bytes});
  }

  void handle(Event&& event) {
    std::vector<Action> actions;
    core_.handle(std::move(event), now_, actions);
    core_.check_invariants();
    if (std::ranges::any_of(actions, is_sent)) PENSTOCK_CHECK(is_up_ && !std::exchange(is_writing_, true));
    wire::ClientBatch message;
    std::vector<Event> later;
    for (Action& action : actions) {
      if (auto* const task = std::get_if<SendTask>(&action)) task->shared = nullptr;  // it is no real segment
      if (auto* const read = std::get_if<ReadValue>(&action)) reads_.push_back(read->task);
      if (auto* const end = std::get_if<Settle>(&action)) settle(*end, later);
      std::visit([&message](auto& specific) { add(message, specific); }, action);
    }
    for (Event& each : later) handle(std::move(each));
  }

  template <class Specific>
  static void add(wire::ClientBatch& message, Specific& action) {
    if constexpr (requires { wire::add(message, std::move(action)); }) wire::add(message, std::move(action));
  }

  void settle(Settle& end, std::vector<Event>& later) {
    const auto task = std::ranges::find(tasks_, end.receiver, &Submitted::receiver);
    PENSTOCK_CHECK(task != tasks_.end() && !std::exchange(task->has_ended, true));
    if (auto* const failure = std::get_if<FailurePtr>(&end.outcome)) {
      PENSTOCK_CHECK(wire::error_of(std::move(**failure)) != nullptr);
    } else if (const auto* const stored = std::get_if<StoredResult>(&end.outcome)) {
      values_.push_back(stored->value);
    } else if (end.is_run) {
      later.emplace_back(RunMeasured{task->plan, end.run, 2, 10});
      PENSTOCK_CHECK(core_.longest_run(task->plan, true) > 0);
    }
    for (const Input::Part& part : end.input.parts) later.emplace_back(ValueDropped{part.value});
  }

  const PlanPtr plan_ = std::make_shared<OneStage>();
  Core core_;
  TimePoint now_{std::chrono::hours{1}};
  bool is_up_ = false;
  bool is_writing_ = false;
  bool has_broadcast_ = true;
  std::vector<Submitted> tasks_;
  std::vector<TaskId> reads_;
  std::vector<ValueId> values_;
  QuestionPtr question_;
};

void run(std::string_view input) {
  Program program;
  for (const Field& step : fields_of(input)) program.take(step);
  program.close();
}

Field inbox(const std::string& text) { return {kInbox, batch_bytes<v1::ClientInbox>(text)}; }
Field outcome(int id, const std::string& text) {
  return inbox("outcomes {id: " + std::to_string(id) + " run_ns: 1000 " + text + "}");
}

// The id of a task is twice the number of its message. That of a batch is one more.
Seeds seeds() {
  const Field written(kWritten);
  const Field wait(kWait, 10);
  const Field cluster = inbox("cluster {workers: 1 threads: 2}");
  const std::string kept = "kept: true value: " + nested<v1::KeptValue>("worker: 'w' task: 1 attempt: 1 size: 70000");
  const std::string failure = message<v1::Failure>("kind: FAILURE_RAISED text: 'no'").SerializeAsString();
  const Fields retries{cluster,
                       {kSubmit, 1},
                       written,
                       outcome(2, "failure {kind: FAILURE_RAISED attempt: 1}"),
                       wait,
                       written,
                       inbox("waits {task: 4 reason: 'r' advice: 'a'}"),
                       outcome(4, "value: 'v'"),
                       {kSubmit, 3},
                       {kConnection},
                       {kConnection},
                       outcome(2, "failure {kind: FAILURE_NO_WORKER}"),
                       {kCancel, 1}};
  const Fields batches{cluster,
                       {kSubmit, kIsRun},
                       {kSubmit, 2},
                       {kSubmit, 2},
                       {kSubmit, 2},
                       written,
                       wait,
                       outcome(2, "value: 'v'"),
                       outcome(5, "value: " + literal(task_batch_result({{"a"}, {failure, true}, {"c"}}))),
                       written};
  const Fields values{cluster,
                      {kSubmit, kStaysThere},
                      written,
                      outcome(2, kept),
                      {kSubmit, kTakesValue},
                      written,
                      outcome(4, "failure {kind: FAILURE_INPUT_LOST lost_inputs: 0}"),
                      written,
                      wait,
                      written,
                      outcome(6, kept),
                      written,
                      {kWantValue},
                      {kRead, 1},
                      written,
                      outcome(8, kept),
                      {kRead},
                      {kDropValue}};
  const Fields broadcast{
      cluster,         {kSubmit, kIsShared},
      written,         outcome(2, "failure {kind: FAILURE_INPUT_LOST type: 'broadcast' text: 'model' worker: 'w'}"),
      written,         wait,
      written,         outcome(4, kept),
      written,         wait,
      written,         outcome(6, "value: 'v'"),
      {kDropBroadcast}};
  const Fields questions{{kAsk, 1},
                         written,
                         inbox("answers {id: 1 names: 'name'}"),
                         {kConnection},
                         {kConnection},
                         inbox("answers {id: 2 error: 'taken'}"),
                         written,
                         wait,
                         {kAsk},
                         {kDropQuestion, 1},
                         {kWithdraw}};
  return {bytes_of(retries), bytes_of(batches), bytes_of(values), bytes_of(broadcast), bytes_of(questions)};
}

const Registration kRegistration({"client", InputForm::kFields, run, seeds});

}  // namespace
}  // namespace penstock::fuzz::into_client
