// Pauses the sources of the input of a join that is ahead, so that the join need not store their elements. A timer ends
// the pause if the other input does not move, which prevents a deadlock.
#include "penstock/detail/nodes/joins/join_pause.hpp"

#include <algorithm>
#include <chrono>
#include <unordered_set>
#include <utility>

#include "penstock/detail/graph/partitions.hpp"
#include "penstock/detail/graph/source_control.hpp"
#include "penstock/detail/graph/source_throttle.hpp"
#include "runtime/graph/topology/topology.hpp"

namespace penstock::detail {
namespace {

// A pause ends if the other input has not moved for this long.
constexpr Duration kPatienceOfPause = std::chrono::seconds{1};

std::shared_ptr<SourceThrottle> throttle_of(NodeBase& node) {
  const auto* const source = node.as_source();
  return source != nullptr ? source->throttle() : nullptr;
}

// Returns whether a running live source, such as a Kafka topic, is still reading the input that it found at its start.
// That input is at a server already, so it will come whether or not another source is paused.
bool awaits_backlog_of_partitions(NodeLife& life) {
  const NodePtr node = life.pin();
  const SourceControl* const source = node ? node->as_source() : nullptr;
  return source != nullptr && source->is_running() && !source->is_finite() && source->throttle() &&
         !source->throttle()->has_caught_up() && !source->throttle()->is_paused() && source->partitions() &&
         !source->partitions()->have_read_backlog();
}

}  // namespace

// Calls on_sources_changed() on the join's loop, as long as the join exists. Any thread may wake it.
class JoinPause::Watcher : public GraphWatcher {
 public:
  explicit Watcher(JoinPause& owner) : life_(owner.join_.life()), owner_(&owner) {}

  void wake() override {
    if (const auto loop = life_->context().domain->shared_loop())
      loop->post(WhileAlive(life_, [owner = owner_] { owner->on_sources_changed(); }));
  }

 private:
  const Shared<NodeLife> life_;
  JoinPause* const owner_;
};

JoinPause::JoinPause(NodeBase& join, Upstreams& left, Upstreams& right) : join_(join), inputs_{&left, &right} {}

JoinPause::~JoinPause() {
  for (const auto& source : paused_) source->resume();
}

Loop* JoinPause::own_loop() const {
  Loop* const loop = join_.loop();
  return loop != nullptr && loop->on_loop_thread() ? loop : nullptr;
}

void JoinPause::survey() {
  if (!shape_.take_change()) return;
  share_a_source_ = false;
  std::unordered_set<const NodeLife*> seen;
  for (std::size_t side = 0; side < 2; ++side) {
    sources_[side].clear();
    for (const Shared<NodeLife>& root : input_of(*inputs_[side]).roots) {
      const NodePtr node = root->pin();
      sources_[side].push_back({root, node ? throttle_of(*node) : nullptr});
      if (!seen.insert(root.get()).second) share_a_source_ = true;
    }
  }
  finite_sources_.clear();
  for (const NodePtr& node : join_.graph()->nodes()) {
    if (auto throttle = throttle_of(*node); throttle && throttle->kind() != SourceThrottle::Kind::kLive)
      finite_sources_.push_back(std::move(throttle));
  }
}

const std::vector<JoinPause::Source>& JoinPause::sources_of(std::size_t side) {
  survey();
  return sources_[side];
}

bool JoinPause::share_a_source() {
  survey();
  return share_a_source_;
}

void JoinPause::watch_sources() {
  if (watcher_) return;
  watcher_ = std::make_shared<Watcher>(*this);
  join_.graph()->watch_for(Graph::Change::kSources, watcher_);
}

void JoinPause::pause_if_needed(std::size_t side) {
  counts_[side] = 0;
  // A pause needs the loop for its timer. If both inputs share a source, a pause would stop the awaited input too.
  if (paused_side_ || own_loop() == nullptr || share_a_source()) return;
  watch_sources();
  if (!must_wait(side)) return;
  for (const Source& source : sources_of(side)) {
    if (source.throttle && may_pause(*source.throttle)) paused_.emplace_back(source.throttle)->pause();
  }
  if (paused_.empty()) return;
  paused_side_ = side;
  look_later();
}

void JoinPause::resume() {
  counts_[*std::exchange(paused_side_, std::nullopt)] = 0;
  join_.loop()->cancel(timer_);
  for (const auto& source : std::exchange(paused_, {})) source->resume();
}

// Returns a number that changes when the input moves. An input that another join has paused waits for a third source,
// so the progress of all finite sources then counts.
std::uint64_t JoinPause::progress_of(std::size_t side) {
  std::uint64_t progress = counts_[side];
  bool is_paused = false;
  for (const Source& source : sources_of(side)) {
    if (!source.throttle) continue;
    progress += source.throttle->elements();
    is_paused = is_paused || source.throttle->is_paused();
  }
  if (!is_paused) return progress;
  for (const auto& source : finite_sources_) progress += source->elements();
  return progress;
}

void JoinPause::look_later() {
  const std::size_t other = 1 - *paused_side_;
  Loop& loop = *join_.loop();
  timer_ = loop.call_at(loop.now() + kPatienceOfPause, join_.while_alive([this, other, before = progress_of(other)] {
    const auto is_sure_to_move = [](const Source& source) { return awaits_backlog_of_partitions(*source.life); };
    if (progress_of(other) != before || std::ranges::any_of(sources_of(other), is_sure_to_move)) {
      look_later();
      return resume_unless_needed();
    }
    // The other input may depend on the paused one. So the pause ends, and `lead_` doubles, without an overflow.
    lead_ += std::min(lead_, UINT64_MAX - lead_);
    resume();
  }));
}

}  // namespace penstock::detail
