// Checks the rules of a client's core whose breach costs only time, so that the results of streams do not show it.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "client/core/core.hpp"
#include "tests/support/simulation/environment.hpp"

namespace penstock::simulation {

class ClientJudge {
 public:
  explicit ClientJudge(Environment& environment) : environment_(environment) {}

  // Call these two around each event.
  void before(const client::Event& event, const client::Core& core, TimePoint now);
  void after(const std::vector<client::Action>& actions, const client::Core& core, TimePoint now);

 private:
  void check(const client::Action& action, TimePoint now);
  void note_task(const client::TaskSubmitted& task, client::TaskId id);
  void note_outcome(const client::OutcomeArrived& outcome);

  Environment& environment_;
  bool is_up_ = false;
  bool was_up_ = false;
  bool writing_ = false;
  bool must_send_soon_ = false;  // because of the current event
  std::optional<TimePoint> reconnected_;
  std::unordered_map<std::string, client::TaskId> ids_;  // of tasks, by their input
  std::map<const detail::Cell*, TimePoint> deadlines_;
  std::map<client::SendId, std::vector<absl::Cord>> batches_;  // without an outcome, with their inputs
  std::set<absl::Cord> suspects_;                              // inputs of batches that have killed workers
};

}  // namespace penstock::simulation
