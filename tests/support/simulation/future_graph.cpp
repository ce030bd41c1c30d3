#include "tests/support/simulation/future_graph.hpp"

#include <algorithm>
#include <utility>

namespace penstock::simulation {
namespace {

scheduler::Failure failure_in(const std::exception_ptr& error) {
  try {
    std::rethrow_exception(error);
  } catch (const TaskFailed& failed) {
    return failed.failure;
  }
}

}  // namespace

FutureGraph::FutureGraph(Environment& environment, ClientProcess& client, GraphSpec spec)
    : environment_(environment), client_(client), spec_(std::move(spec)) {
  for (const Function& function : spec_.functions) plans_.push_back(client_.make_plan(function, {"a"}, spec_.terms));
  after(spec_.begin, [this] { submit_some(); });
}

void FutureGraph::after(Duration delay, std::function<void()> callback) {
  client_.after_in_process(delay, [life = life_, callback = std::move(callback)] {
    if (life->alive) callback();
  });
}

std::string FutureGraph::name_of(std::size_t index) const {
  return "g" + std::to_string(spec_.number) + '/' + std::to_string(index);
}

void FutureGraph::submit_some() {
  Random& random = environment_.random;
  while (nodes_.size() < spec_.tasks) {
    submit_one();
    if (random.chance(8)) return after(random.between(Duration{0}, spec_.pause), [this] { submit_some(); });
  }
  plans_.clear();
  for (Node& node : nodes_) node.future = nullptr;
}

void FutureGraph::submit_one() {
  Random& random = environment_.random;
  const std::size_t index = nodes_.size();
  const std::size_t function = random.chance(70) ? 0 : random.below(plans_.size());
  Node node{&spec_.functions[function]};
  detail::Encoded input(name_of(index) + '|');
  const bool is_root = index == 0 || random.chance(spec_.root_percent);
  for (std::uint64_t left = is_root ? 0 : random.between(1, spec_.most_inputs); left > 0; --left) {
    node.inputs.push_back(index - random.between(1, std::min(spec_.reach, index)));
    input.futures.push_back({input.bytes.size(), nodes_[node.inputs.back()].future});
    if (node.inputs.back() % 2 == 0) input.bytes += ',';
  }
  WhereToRun where;
  if (node.function->gpus == 0 && random.chance(spec_.pinned_percent)) where.worker = environment_.some_worker();
  where.only = !where.worker.empty();
  node.has_deadline = random.chance(spec_.deadline_percent);
  if (node.has_deadline) where.within = random.between(Duration{1}, std::chrono::milliseconds(200));
  node.future = client_.submit(plans_[function], std::move(input), detail::Want::kAnywhere, where);
  const detail::CellPtr future = nodes_.emplace_back(std::move(node)).future;
  if (index >= spec_.reach) nodes_[index - spec_.reach].future = nullptr;

  future->watch([this, life = life_, index, cell = future] {
    if (!life->alive) return;
    Node& ended = nodes_[index];
    ended.has_ended = true;
    ended.is_stored = !cell->outcome().kept.empty();
    ended.value = cell->outcome().value;
    ended.error = cell->outcome().error;
    while (judged_ < nodes_.size() && nodes_[judged_].has_ended) judge(judged_++);
  });
  if (!random.chance(spec_.cancel_percent)) return;
  after(random.between(Duration{0}, std::chrono::milliseconds(20)), [this, index, future] {
    nodes_[index].is_cancelled = !future->settled();
    client_.cancel(future);
  });
}

// The value of a noisy function differs in each run. So the inputs are the values that the program has got.
void FutureGraph::judge(std::size_t index) {
  Node& node = nodes_[index];
  const auto fail = [&](const std::string& problem) { environment_.report.fail(name_of(index) + ": " + problem); };
  std::string input = name_of(index) + '|';
  std::exception_ptr first_error;
  for (const std::size_t each : node.inputs) {
    input += nodes_[each].value + (each % 2 == 0 ? "," : "");
    if (!first_error) first_error = nodes_[each].error;
  }
  if (node.error) {
    const scheduler::Failure failure = failure_in(node.error);
    if (node.is_cancelled && failure.kind == scheduler::FailureKind::kCancelled) return;
    if (node.has_deadline && failure.text.starts_with("it missed its deadline")) return;
    if (first_error ? node.error != first_error : !is_explained(node, input, failure))
      fail("a wrong error: " + failure.text);
    return;
  }
  if (first_error || node.is_cancelled || node.function->raises(input) || node.function->kills(input))
    return fail("a task that fails has a value");
  const std::string right = node.function->value(input);
  if (node.is_stored) node.value = right;  // Its dependants show whether that is true.
  if (node.value.substr(0, node.value.find('#')) != right) fail("a wrong value");
  const bool may_repeat = !environment_.is_calm || environment_.garbled_percent > 0 || node.function->keep_percent > 0;
  if (!may_repeat && environment_.successes[name_of(index)] != 1) fail("it has run twice without any fault");
  ++environment_.interventions.graph_results;
}

// A task also gets the error of a stored input that could not be made again.
bool FutureGraph::is_explained(const Node& node, const std::string& input, const scheduler::Failure& failure) const {
  using Kind = scheduler::FailureKind;
  if (failure.text.starts_with("cannot take "))
    return node.function->raises(input) && failure.text == "cannot take " + input;
  if (failure.text.starts_with("broken for ") || failure.text.starts_with("lost what ")) return true;
  if (failure.text == "garbled") return environment_.garbled_percent > 0;
  if (failure.kind == Kind::kWorkerLost && environment_.terms.max_lost_workers <= 3 && !environment_.deaths.empty())
    return true;
  if (failure.kind == Kind::kCodeNotAvailable)  // A pinned task cannot avoid a worker with another library.
    return spec_.pinned_percent > 0 && failure.text.find("libown.so") != std::string::npos;
  return spec_.pinned_percent > 0 && (failure.kind == Kind::kWorkerLost || failure.kind == Kind::kNoWorker ||
                                      (failure.kind == Kind::kRefused && failure.worker.empty()));
}

std::string FutureGraph::progress() const { return "a graph waits for " + name_of(judged_); }

}  // namespace penstock::simulation
