// A program that submits a random graph of futures, and compares each result with a serial evaluation.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/support/simulation/client_process.hpp"

namespace penstock::simulation {

// The properties from which a graph is drawn while it runs.
struct GraphSpec {
  std::uint64_t number = 0;
  std::size_t client = 0;  // This is an index into Scenario::clients.
  std::uint64_t tasks = 0;
  std::vector<Function> functions = {};
  client::PlanTerms terms = {};
  std::uint64_t most_inputs = 1;
  std::uint64_t reach = 1;  // The inputs of a task are among so many tasks before it.
  unsigned root_percent = 0;
  Duration begin{};
  Duration pause{};  // The program sometimes pauses for up to this time, so that inputs have finished.
  unsigned cancel_percent = 0;
  unsigned pinned_percent = 0;
  unsigned deadline_percent = 0;
};

// Submits the tasks of one graph, drops the futures that are out of reach, and judges each outcome when it comes.
class FutureGraph {
 public:
  FutureGraph(Environment& environment, ClientProcess& client, GraphSpec spec);
  ~FutureGraph() { life_->alive = false; }
  FutureGraph(const FutureGraph&) = delete;
  FutureGraph& operator=(const FutureGraph&) = delete;

  bool is_done() const { return judged_ == spec_.tasks; }
  std::string progress() const;

 private:
  struct Node {
    const Function* function = nullptr;
    std::vector<std::size_t> inputs = {};
    detail::CellPtr future = nullptr;
    bool is_cancelled = false;
    bool has_deadline = false;
    bool has_ended = false;
    bool is_stored = false;
    std::string value = {};
    std::exception_ptr error = nullptr;
  };

  void submit_some();
  void submit_one();
  std::string name_of(std::size_t index) const;
  void judge(std::size_t index);
  bool is_explained(const Node& node, const std::string& input, const scheduler::Failure& failure) const;
  void after(Duration delay, std::function<void()> callback);

  Environment& environment_;
  ClientProcess& client_;
  const GraphSpec spec_;
  const LifePtr life_ = std::make_shared<Life>();
  std::vector<ClientProcess::PlanPtr> plans_;
  std::vector<Node> nodes_;
  std::size_t judged_ = 0;  // Nodes are judged in order.
};

}  // namespace penstock::simulation
