// Random events for the client core, with a simple model of the scheduler and its workers. Every task must end once and
// with the right result, and nothing may be left in the end.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/core/core.hpp"
#include "penstock/detail/task_port.hpp"
#include "proto/limits.hpp"

namespace penstock::client {
namespace {

using namespace std::chrono_literals;

struct AnyPlan final : detail::Plan {
  const std::vector<detail::Stage>& stages() const override { return stages_; }
  const TaskOptions& options() const override { return options_; }

 private:
  std::vector<detail::Stage> stages_;
  TaskOptions options_;
};

// A task returns its input in brackets.
class Cluster {
 public:
  explicit Cluster(std::uint32_t seed) : random_(seed), faults_(seed % 4 != 0) {}

  void run() {
    for (std::uint32_t i = 1; i <= 4; ++i) {
      plans_.push_back(std::make_shared<AnyPlan>());
      PlanTerms terms{"f", i == 1 ? 1000U : 0U, i == 1 && random_() % 2 == 0 ? Duration(1ms) : Duration{}};
      handle(PlanMade{PlanId{i}, std::move(terms), plans_.back()});
    }
    handle(BroadcastMade{"model", PlanId{3}, PlanId{4}, Input{absl::Cord("model")}});
    for (step_ = 0; !is_over(); ++step_) {
      ASSERT_LT(step_, 300'000) << "it does not end";
      ASSERT_FALSE(testing::Test::HasFailure());
      now_ += std::chrono::microseconds(random_() % 300);
      if (core_.next_deadline() && *core_.next_deadline() <= now_) handle(Tick{});
      is_up_ ? do_something() : connect();
    }
    handle(BroadcastDropped{"model"});
    for (int i = 0; i < 10; ++i) {
      handle(Written{});
      now_ += 10s;
      handle(Tick{});
    }
    EXPECT_EQ(core_.stored_values(), 0u);
    EXPECT_TRUE(stored_.empty() || faults_);
    EXPECT_EQ(core_.load().bytes, 0u);
    EXPECT_EQ(core_.load().plans, 0u);
    for (std::uint32_t i = 1; i <= 4; ++i) {
      EXPECT_EQ(plans_[i - 1].use_count(), 1);
      plans_[i - 1].reset();
      handle(PlanDropped{PlanId{i}});
    }
  }

  static constexpr std::size_t kTasks = 120;
  std::size_t stored = 0, missed = 0, batches = 0;

 private:
  struct Job {
    SendId send;
    PlanId plan;
    std::vector<std::string> inputs;
    std::vector<SendTask::Stored> stored = {};
    PlanForm form = PlanForm::kUsual;
    std::string worker = {};
  };
  struct Submitted {
    std::string expected;
    int depth = 0;
    TaskId id{};
    Receiver cell = {};
    int ends = 0;
    bool cancelled = false;
    bool uses_model = false;
  };

  bool chance(unsigned percent) { return random_() % 100 < percent; }
  template <class List>
  auto take(List& list) {
    const auto at = list.begin() + static_cast<std::ptrdiff_t>(random_() % list.size());
    auto taken = std::move(*at);
    list.erase(at);
    return taken;
  }

  // The core never looks at a receiver, so it need not be a cell.
  static Receiver receiver() {
    const auto owner = std::make_shared<char>();
    return {owner, reinterpret_cast<detail::Cell*>(owner.get())};
  }

  bool is_over() const {
    return tasks_.size() == kTasks && core_.load().tasks == 0 && reads_.empty() && handles_.empty() && !writing_;
  }

  void connect() {
    is_up_ = true;
    writing_ = false;
    jobs_.clear();
    stored_.clear();
    models_.clear();
    handle(Connected{});
    handle(ClusterChanged{2});
  }

  void do_something() {
    const auto what = random_() % 100;
    if (what < 30 && tasks_.size() < kTasks) {
      submit();
    } else if (what < 50 && writing_) {
      writing_ = false;
      handle(Written{});
    } else if (what < 80 && !jobs_.empty()) {
      finish(take(jobs_));
    } else if (what < 88 && !reads_.empty()) {
      const ReadValue read = take(reads_);
      const auto found = stored_.find(read.value->task);
      if (found == stored_.end()) return handle(ValueRead{read.task, ValueRead::End::kGone, nullptr, "gone"});
      texts_.push_back(std::make_unique<std::string>(found->second));
      handle(ValueRead{read.task, ValueRead::End::kRead, std::make_shared<const std::string_view>(*texts_.back())});
    } else if (what < 93 && !handles_.empty() && (chance(30) || tasks_.size() == kTasks)) {
      handle(ValueDropped{take(handles_).first});
    } else if (what < 94 && !tasks_.empty() && chance(30)) {
      Submitted& task = tasks_[random_() % tasks_.size()];
      if (task.ends > 0) return;
      task.cancelled = true;
      handle(TaskCancelled{task.id, task.cell.get()});
    } else if (what < 97 && faults_ && chance(30)) {
      if (!stored_.empty()) stored_.erase(std::next(stored_.begin(), static_cast<long>(random_() % stored_.size())));
      if (chance(20)) models_.clear();
    } else if (what == 98) {
      handle(BeatDue{});
    } else if (what == 99 && faults_ && chance(5)) {
      is_up_ = false;
      handle(Disconnected{});
    }
  }

  void submit() {
    const std::string number = std::to_string(tasks_.size());
    Input input{absl::Cord(number)};
    Submitted task{"[" + number};
    for (int i = 0; i < 2 && !handles_.empty(); ++i) {
      const auto& [value, of] = handles_[random_() % handles_.size()];
      if (!chance(50) || tasks_[of].depth > 4) continue;
      input.parts.push_back({input.bytes.size(), value});
      task.expected += tasks_[of].expected;
      task.depth = std::max(task.depth, tasks_[of].depth + 1);
    }
    task.expected += "]";
    task.uses_model = chance(20);
    task.id = core_.next_task();
    task.cell = receiver();
    index_[task.cell.get()] = tasks_.size();
    const Receiver cell = task.cell;
    const PlanId plan{task.uses_model ? 2U : 1U};
    tasks_.push_back(std::move(task));
    handle(TaskSubmitted{plan, std::move(input), cell, chance(30),
                         chance(10) ? std::make_shared<const std::string>("w1") : nullptr});
  }

  // ---- the workers

  void finish(const Job& job) {
    const std::string worker = !job.worker.empty() ? job.worker : "w" + std::to_string(random_() % 3);
    std::vector<Result> results;
    for (const std::string& input : job.inputs) results.push_back(run(job, input, worker));
    if (job.form != PlanForm::kBatched) {
      handle(OutcomeArrived{job.send, std::move(results[0]), 1us});
    } else if (faults_ && chance(10)) {
      handle(OutcomeArrived{job.send, std::make_unique<Failure>(Failure{FailureKind::kWorkerLost})});
    } else {
      handle(BatchArrived{job.send, std::move(results), 1us});
    }
  }

  Result run(const Job& job, const std::string& input, const std::string& worker) {
    Failure failure{FailureKind::kInputLost};
    std::string all;
    std::size_t done = 0;
    for (std::size_t i = 0; i < job.stored.size(); ++i) {
      const auto& [at, value] = job.stored[i];
      all.append(input, done, at - done);
      done = at;
      const auto found = stored_.find(value->task);
      if (found != stored_.end()) {
        all += found->second;
      } else {
        failure.lost_inputs.push_back(static_cast<std::uint32_t>(i));
      }
    }
    all += input.substr(done);
    if (!failure.lost_inputs.empty()) return std::make_unique<Failure>(failure);
    if (job.plan == PlanId{4}) {
      EXPECT_EQ(all, "model");
      models_.insert(worker);
      return std::string();
    }
    if (job.plan == PlanId{2} && !models_.contains(worker)) {
      ++missed;
      return std::make_unique<Failure>(
          Failure{FailureKind::kInputLost, proto_limits::kSharedValue, "model", "", worker});
    }
    if (job.plan == PlanId{1} && chance(10)) return std::make_unique<Failure>();
    std::string value = job.plan == PlanId{3} ? all : "[" + all + "]";
    if (job.form != PlanForm::kUsual || !chance(60)) return value;
    ++stored;
    stored_[++last_value_] = value;
    return std::make_shared<const Location>(Location{worker, last_value_, 1, value.size()});
  }

  // ---- the core

  void handle(Event event) {
    std::vector<Action> out;
    core_.handle(std::move(event), now_, out);
    core_.check_invariants();
    const bool sends = std::any_of(out.begin(), out.end(), is_sent);
    EXPECT_TRUE(!sends || (is_up_ && !writing_)) << "two messages at once, or without a connection";
    writing_ = writing_ || sends;
    std::vector<ValueId> unused;
    for (Action& action : out) {
      std::visit([&](auto& specific) { apply(specific, unused); }, action);
    }
    for (const ValueId value : unused) handle(ValueDropped{value});
  }

  template <class Other>
  void apply(Other&, std::vector<ValueId>&) {}
  void apply(SendTask& action, std::vector<ValueId>&) {
    jobs_.push_back({action.dispatch.send,
                     action.dispatch.plan,
                     {std::string(action.input)},
                     std::move(action.stored),
                     action.form,
                     action.dispatch.pinned ? *action.dispatch.near : ""});
  }
  void apply(SendBatch& action, std::vector<ValueId>&) {
    ++batches;
    EXPECT_GT(action.inputs.size(), 1u);
    jobs_.push_back({action.dispatch.send, action.dispatch.plan, {}, {}, PlanForm::kBatched});
    for (const absl::Cord& input : action.inputs) jobs_.back().inputs.emplace_back(input);
  }
  void apply(SendCancel& action, std::vector<ValueId>&) {
    std::erase_if(jobs_, [&](const Job& job) { return job.send == action.send && !action.input; });
  }
  void apply(SendFree& action, std::vector<ValueId>&) { stored_.erase(action.value->task); }
  void apply(ReadValue& action, std::vector<ValueId>&) { reads_.push_back(action); }
  void apply(Settle& action, std::vector<ValueId>& unused) {
    const std::size_t at = index_.at(action.receiver.get());
    Submitted& task = tasks_[at];
    EXPECT_EQ(++task.ends, 1);
    for (const Input::Part& part : action.input.parts) unused.push_back(part.value);
    if (const auto* value = std::get_if<std::string>(&action.outcome)) {
      EXPECT_EQ(*value, task.expected);
    } else if (const auto* read = std::get_if<SharedText>(&action.outcome)) {
      EXPECT_EQ(**read, task.expected);
    } else if (const auto* kept = std::get_if<StoredResult>(&action.outcome)) {
      handles_.emplace_back(kept->value, at);
    } else {
      EXPECT_TRUE(task.cancelled) << std::get<FailurePtr>(action.outcome)->text;
    }
  }

  std::mt19937 random_;
  const bool faults_;
  Core core_;
  TimePoint now_{1h};
  int step_ = 0;
  bool is_up_ = false;
  bool writing_ = false;
  std::vector<std::shared_ptr<AnyPlan>> plans_;
  std::vector<Submitted> tasks_;
  std::map<const detail::Cell*, std::size_t> index_;
  std::vector<Job> jobs_;
  std::vector<ReadValue> reads_;
  std::vector<std::pair<ValueId, std::size_t>> handles_;  // with the task that made it
  std::map<std::uint64_t, std::string> stored_;
  std::vector<std::unique_ptr<std::string>> texts_;
  std::set<std::string> models_;  // workers that have it
  std::uint64_t last_value_ = 0;
};

TEST(ClientCore, EndsEveryTaskOnceWithTheRightResult) {
  std::size_t stored = 0, missed = 0, batches = 0;
  for (std::uint32_t seed = 1; seed <= 300; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Cluster cluster(seed);
    cluster.run();
    if (HasFailure()) return;
    stored += cluster.stored;
    missed += cluster.missed;
    batches += cluster.batches;
  }
  EXPECT_GT(stored, 3'000u);
  EXPECT_GT(missed, 300u);
  EXPECT_GT(batches, 300u);
}

}  // namespace
}  // namespace penstock::client
