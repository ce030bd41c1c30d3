// Checks the scheduler's first rule, that no attempt is wasted. It sees only the events and actions of the core.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "scheduler/core/core.hpp"

namespace penstock::simulation {

// A task must use no attempt on a worker that was told to stop. Nor may it use one on a worker that is known to fail it,
// while a better one is connected or may return. The errors of a simulated broken worker begin with "broken".
class AttemptJudge {
 public:
  using Duration = scheduler::Duration;
  using TimePoint = scheduler::TimePoint;

  struct Findings {
    std::function<void(const std::string& problem)> fail;
    // Gets the input of a retry that a broken worker has failed although the rule was kept. Then no better worker
    // existed, or nothing was known against this one yet.
    std::function<void(const std::string& input)> excuse = [](const std::string& /*input*/) {};
  };

  AttemptJudge(const scheduler::CoreOptions& terms, Findings findings)
      : terms_(terms), findings_(std::move(findings)) {}

  // Call them before and after the core handles each event.
  void before(const scheduler::Event& event, TimePoint now);
  void after(const std::vector<scheduler::Action>& actions, TimePoint now);

 private:
  struct Worker {
    scheduler::WorkerId id{};
    scheduler::Kit kit;
    bool is_leaving = false;
    TimePoint away_since = TimePoint::max();
  };
  struct Task {
    std::uint32_t plan = 0;
    std::set<std::string> failed_on = {};  // with a used attempt
    std::set<std::string> witnesses = {};  // also in trials
  };
  using TaskKey = std::pair<scheduler::ClientId, std::string>;  // the client and the input
  struct Run {
    TaskKey task;
    std::string worker;
    std::string objection;  // It says why a failure must not count, or is empty.
  };

  Worker* find(scheduler::WorkerId id);
  void note(const scheduler::TaskFinished& event);
  void note(const scheduler::SendTask& action, TimePoint now);
  std::string objection_to(const std::string& worker, const TaskKey& key, TimePoint now) const;

  const scheduler::CoreOptions terms_;
  const Findings findings_;
  std::map<std::string, Worker> workers_;
  Worker newcomer_;  // The core may still refuse it.
  std::set<std::string> named_broken_;
  std::map<std::pair<scheduler::ClientId, std::uint32_t>, scheduler::Kit> plans_;
  std::map<TaskKey, Task> tasks_;
  std::map<std::pair<scheduler::TaskId, scheduler::WorkerId>, Run> runs_;
  std::vector<Run> failed_;  // The present event has the failure of this run.
};

}  // namespace penstock::simulation
