// Holds the watermark back, for the option any_order, until the sources have emitted the input that they already have.
// Otherwise the older parts of an unsorted input would be late.
//
// A round has three steps. ask_sources() sends a probe that asks each source, on its own thread, whether it has emitted
// its backlog. That repeats until all have. follow_elements() then sends a probe after the elements that are still in
// flight. When that probe arrives, end_round() releases the watermark.
#include "runtime/time/backlog_wait.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "penstock/detail/graph/decoupled.hpp"
#include "runtime/graph/probe.hpp"
#include "runtime/graph/topology/topology.hpp"

namespace penstock::detail {
namespace {

// The sources are asked at this interval until they have emitted their backlog.
constexpr Duration kBetweenQuestions = std::chrono::milliseconds{10};

// Returns the sources before the node that have not ended. The result is empty unless one of them is live.
NodeLives sources_to_ask(NodeBase& node) {
  const auto has_ended = [](const Shared<NodeLife>& life) {
    const NodePtr source = life->pin();
    return !source || has_passed_end(*source);
  };
  InputFacts input = input_of(node);
  if (std::ranges::all_of(input.live_sources, has_ended)) return {};
  std::erase_if(input.sources, has_ended);
  return std::move(input.sources);
}

}  // namespace

BacklogWait::BacklogWait(NodeBase& node, std::atomic<bool>& is_waiting, Release release)
    : node_(node), is_waiting_(is_waiting), release_(std::move(release)) {}

void BacklogWait::offer(EventNanos newest) {
  offered_ = std::max(offered_, newest);
  if (!is_waiting_ && (offered_ > released_ || released_ == kUntimed)) begin_round();
}

// Without a live source, the wait lasts until the end of the stream. So no snapshot has a watermark, and the next run
// can add elements to all windows.
void BacklogWait::begin_round() {
  is_waiting_ = true;
  if (sources_to_ask(node_).empty()) return;
  // The questions need timers, so the node needs a loop. The first timer is set on that loop's thread.
  node_.need_loop({});
  run_on_behalf_of_nobody(node_,
                          [this](Delivery& /*delivery*/) { ask_later(std::make_shared<Round>(Round{offered_})); });
}

void BacklogWait::ask_later(const std::shared_ptr<Round>& round) {
  Loop& loop = *node_.loop();
  loop.call_at(loop.now() + kBetweenQuestions, node_.while_alive([this, round] { ask_sources(round); }));
}

void BacklogWait::ask_sources(const std::shared_ptr<Round>& round) {
  Probe probe{sources_to_ask(node_)};
  if (probe.nodes.empty() || has_passed_end(node_)) return;
  // The probe calls `visit` for each source, and any source can clear is_read. Then it calls `then` in this node.
  round->is_read = true;
  probe.visit = [round](NodeBase& node, Delivery& /*delivery*/) {
    auto& source = *node.as_source();
    // A finite source must end first. A source that is not running, or whose thread this is not, is asked again later.
    if (source.is_finite() || !source.is_running() || node.loop() == nullptr || !node.loop()->on_loop_thread()) {
      round->is_read = false;
      return;
    }
    PresentInput& input = round->inputs[node.life()->id()];
    // The test is made at the first visit, so input that arrives later does not prolong the round.
    if (!input.is_read) input = source.present_input();
    round->is_read = input.is_read() && round->is_read;
    round->recurs = round->recurs || input.recurs;
  };
  probe.then = [this, round] {
    if (round->is_read) {
      follow_elements(round);
    } else {
      ask_later(round);
    }
  };
  send_probe(node_, std::move(probe));
}

void BacklogWait::follow_elements(const std::shared_ptr<Round>& round) {
  Probe probe = probe_to(node_);
  probe.then = [this, round] { end_round(*round); };
  send_probe(node_, std::move(probe));
}

void BacklogWait::end_round(const Round& round) {
  // If later input is unsorted too, only the time from the start of the round is safe. Otherwise the newest time is.
  released_ = round.recurs ? round.newest : offered_;
  const auto push = [&](Delivery& delivery) { release_(released_, !round.recurs, delivery); };
  const auto go_on = [this, recurs = round.recurs] {
    is_waiting_ = false;
    if (recurs && offered_ > released_) begin_round();
  };
  const Flight flight(node_.graph());
  // deliver() returns true if the nodes downstream have taken the watermark at once. Otherwise it calls go_on() later.
  if (deliver(node_, {}, push, go_on)) go_on();
}

}  // namespace penstock::detail
