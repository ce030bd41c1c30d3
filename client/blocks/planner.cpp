// Decides whether workers may read the blocks of a file for one scatter(). If the client has to parse a large file
// itself, the code here finds the reason and warns the user.
#include "client/blocks/planner.hpp"

#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "client/blocks/executor.hpp"
#include "client/blocks/pipeline.hpp"
#include "client/blocks/slow_paths.hpp"
#include "client/log.hpp"
#include "client/streams/scatter_gate.hpp"
#include "penstock/detail/sources/file_source.hpp"
#include "runtime/graph/slow_path.hpp"
#include "runtime/graph/topology/topology.hpp"
#include "runtime/sources/blocks/read_ahead.hpp"

namespace penstock::detail {
namespace {

// These texts complete the warning "parses a large input in the client instead of on the workers, because ...".
constexpr const char* kLackOfWorkers =
    "no worker was ready for this program. Workers take over when they are ready. "
    "To wait for them, call Client::wait_for_workers() first";

const char* obstacle_of_setback(BlockPlanner::Setback setback) {
  switch (setback) {
    case BlockPlanner::Setback::kNeverAsked:
      return "workers cannot read a pipe or a device. Use regular files";
    case BlockPlanner::Setback::kNoStart:
      return "workers cannot begin in the middle of its text. Use UTF-8, and write each record in a line of its own";
    case BlockPlanner::Setback::kBadRecords:
      return "many records fail or cause warnings. Correct the input, and filter records out instead of throwing";
    case BlockPlanner::Setback::kFailedTask:
      return "the tasks that read it have failed. See the logs of the workers";
    case BlockPlanner::Setback::kNone:
      break;
  }
  return "";
}

}  // namespace

BlockPlanner::BlockPlanner(Scatter& scatter, PortPtr port) : scatter_(scatter), port_(std::move(port)) {}

std::shared_ptr<BlockExecutor> BlockPlanner::executor_for(NodeBase& source, const FileSetup& setup) {
  std::string obstacle = obstacle_of_input(source);
  std::shared_ptr<BlockExecutor> executor;
  if (obstacle.empty()) {
    auto made = make_block_executor({port_, source, setup, scatter_, *this}, executor_.lock());
    obstacle = std::string(made.status().message());
    if (made.ok()) executor = *std::move(made);
  }
  if (!executor || executor != executor_.lock()) setback_ = Setback::kNone;
  executor_ = executor;
  UniqueLock lock(shape_mutex());
  const bool is_new = std::exchange(obstacle_, obstacle) != obstacle;
  lock.unlock();
  if (is_new && !obstacle.empty()) client::log().debug("'{}' gets no blocks, because {}", source.name(), obstacle);
  return executor;
}

// Returns an empty text if blocks of this source could stand for the elements of the scatter().
std::string BlockPlanner::obstacle_of_input(NodeBase& source) const {
  if (port_->verifies()) return "PENSTOCK_VERIFY compares the results of single elements. Unset it for full speed";
  const std::vector<NodePtr> before = upstreams_of(scatter_);
  if (!before.empty() && before.front().get() != &source)
    return shown_name(*before.front()) + " stands before scatter(). Call scatter() directly on the source";
  if (!feeds_only(source, scatter_)) return "it has a branch beside scatter(). Branch after one scatter() instead";
  // A stream is *recorded* if persist() may have to save its single elements, which a block would bypass.
  if (source.as_outlet()->downstreams().is_recorded())
    return "the last runs were killed or have crashed at the same snapshot, so persist() counts each element";
  // A scatter() has no task for blocks if it must compute a key for each element.
  return scatter_.entry_for_blocks() == nullptr ? "scatter_by() needs each key. Use scatter()" : "";
}

// Names the condition of ScatterGate::suits_blocks() that does not hold, or returns null. The text is empty if the
// program can do nothing about the obstacle, for example because its functions are slow.
const char* BlockPlanner::obstacle_of_gate() const {
  if (scatter_.gate()->suits_blocks()) return nullptr;
  const client::InFlight limit = scatter_.gate()->limit();
  if (!limit.has_quick_elements()) return "";
  if (limit.keeps_runs_short()) return "results may overtake each other. Remove the option order of gather()";
  if (limit.suits_blocks()) return "";
  return "its in-flight limit is fixed or small. Remove buffer(), max_in_flight and max_in_flight_bytes";
}

// With the setting `suit_all_streams`, streams get blocks however slow they seem.
bool BlockPlanner::gate_suits_blocks() const {
  return block_sizes().suit_all_streams || scatter_.gate()->suits_blocks();
}

void BlockPlanner::set_lacks_workers(bool lacks) {
  lacks_workers_ = lacks;
  if (lacks) has_lacked_workers_ = true;
}

// Returns the reason for the warning. It checks the input, the nodes, the workers, the gate and the last block, in this
// order. An empty text means that the user can do nothing, so no warning is due.
std::string BlockPlanner::first_obstacle(NodeBase& source, bool has_lacked_workers) const {
  // A source with an unsuitable input never asks for an executor, so the stored obstacle may lack that reason.
  if (std::string of_input = obstacle_of_input(source); !of_input.empty()) return of_input;
  {
    const MutexLock lock(shape_mutex());
    if (!obstacle_.empty()) return obstacle_;
  }
  if (has_lacked_workers) return kLackOfWorkers;
  const char* const of_gate = obstacle_of_gate();
  return of_gate != nullptr ? of_gate : obstacle_of_setback(setback_);
}

void BlockPlanner::review_single_elements(std::size_t elements) {
  const bool has_lacked_workers = has_lacked_workers_.exchange(lacks_workers_);
  // No warning is due if blocks have brought most records, or if Penstock has inserted this *inner* scatter() itself.
  // Nor is it due for slow or large elements, which gain little from blocks.
  if (records_of_blocks_.exchange(0) > elements || scatter_.is_inner()) return;
  if (!scatter_.gate()->limit().has_quick_elements()) return;
  const auto is_remote = [](NodeBase& node) { return node.facts().role == Role::kRemote; };
  for (const NodePtr& node : nodes_before(scatter_, {.dead_letters = true, .side_inputs = true}, is_remote)) {
    if (!reads_finite_files(*node)) continue;
    if (const std::string why = first_obstacle(*node, has_lacked_workers); !why.empty())
      return note_slow_path(*node, "parses a large input in the client instead of on the workers, because " + why);
  }
}

}  // namespace penstock::detail
