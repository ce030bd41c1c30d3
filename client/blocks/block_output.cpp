// Carries the results that a worker has made of a block of a file through the nodes after scatter(), and gives each
// node its share. The results wait wherever single elements would have waited, so the stream keeps its order.
#include "client/blocks/block_output.hpp"

#include <algorithm>
#include <atomic>
#include <utility>

#include "client/blocks/slow_paths.hpp"
#include "penstock/detail/graph/node_meter.hpp"
#include "penstock/log.hpp"
#include "runtime/graph/slow_path.hpp"
#include "runtime/sources/blocks/read_ahead.hpp"

namespace penstock::detail {
namespace {

// A section of partial results or rows takes a slot of the in-flight limit for each element, up to the first constant,
// and at least one for each kBytesOfSlot. So it counts for about as much as a run, and the same limits bound the work
// before a snapshot.
constexpr std::size_t kUsualSlotsOfSection = 1024;
constexpr std::size_t kBytesOfSlot = 512;

bool encodes_rows(const BlockStep& step) { return step.sent.operation == StepOperation::kEncodeRows; }

void count_input(NodeBase& node, const Section& section) {
  if (node.meter() != nullptr && section.elements > 0) node.meter()->taken(section.elements);
}

}  // namespace

BlockOutput::BlockOutput(Block block, std::size_t first, std::size_t end, Decoder& in)
    : block_(std::move(block)), first_(first), sections_(end - first) {
  for (std::size_t i = first; i < end;) i = read_section(i, in, sections_[i - first]);
}

std::size_t BlockOutput::read_section(std::size_t index, Decoder& in, Section& read) const {
  SectionHead& head = read;
  // A step that calls a user function has only the number of its filtered elements (block_plan.hpp).
  const bool is_valid = step(index).sent.has_stage ? in.read(read.filtered)
                                                   : in.bytes(&head, sizeof head) && in.take(head.bytes, read.content);
  if (!is_valid) refuse_block_results(in);
  // The steps after an event_time() are skipped. Their sections are inside its watermark intervals, and read_interval()
  // reads them later.
  return step(index).sent.operation == StepOperation::kAssignTime ? end_of(index) : index + 1;
}

std::shared_ptr<const BlockOutput> BlockOutput::read_interval(std::size_t index, Decoder& in) const {
  return std::make_shared<const BlockOutput>(block_, index + 1, end_of(index), in);
}

void BlockOutput::skip_interval(std::size_t index, Decoder& in) const {
  Section unused;
  for (std::size_t i = index + 1; i < end_of(index);) i = read_section(i, in, unused);
}

bool BlockOutput::claim_sinks() const {
  const auto& steps = block_.pipeline->steps;
  const MutexLock lock(shape_mutex());
  if (std::ranges::any_of(steps, [](const auto& each) { return encodes_rows(*each) && each->life->destroyed(); }))
    return false;
  for (const auto& each : steps) {
    if (encodes_rows(*each)) note_rows_in_flight(*each->life, weak_from_this());
  }
  return true;
}

// The rows are written now, because the sink cannot wait until the output reaches it. The queue in which the output
// waits may itself wait for a delivery that only the sink's dismantle() releases.
void BlockOutput::before_dismantle(const NodeBase& sink) const {
  const auto hold = GraphHold::if_alive(sink.graph());
  if (!hold) return;
  Delivery delivery;
  for (std::size_t i = 0; i < sections_.size(); ++i) {
    if (step(i).life->id() == sink.life()->id()) write_rows(i, delivery);
  }
  std::move(delivery).finish([graph = sink.graph()](std::exception_ptr error) {
    if (error) graph->report(std::move(error));
  });
}

// Gives a sink its rows, at most once. If the program has disconnected that sink, it still gets them if a new node has
// taken its place, because the new node cannot take encoded rows. Otherwise they are dropped. The sink exists until
// `is_over` is set, because before_dismantle() calls this function.
void BlockOutput::write_rows(std::size_t index, Delivery& delivery) const {
  if (section(index).bytes == 0 || std::exchange(section(index).is_over, true)) return;
  // Search backwards for the step that feeds the sink: the nearest one whose descendants include the sink's step.
  std::size_t before = index - 1;
  while (end_of(before) <= index) --before;
  const NodePtr from = step(before).life->pin();
  const auto wants_rows = [&](const NodePtr& branch) {
    return branch.get() == &step(index).node || !has_branch(before, *branch);
  };
  if (!from || std::ranges::none_of(downstreams_of(*from), wants_rows)) return;
  count_input(step(index).node, section(index));
  step(index).deliver(section(index), *from, {*this, index, Ticket()}, delivery);
}

bool BlockOutput::has_branch(std::size_t index, const NodeBase& branch) const {
  std::size_t next = index + 1;
  while (next < end_of(index) && step(next).life->id() != branch.life()->id()) next = end_of(next);
  return next < end_of(index);
}

void BlockOutput::send(NodeBase& source, OriginId origin, Delivery& delivery) {
  block_.origin = origin;
  if (NodeMeter* const meter = source.meter()) {
    if (section(0).elements > 0) meter->emitted(section(0).elements);
    meter->did_in_block(section(0).elements);
  }
  note_slow_paths();
  enter(0, source, {}, delivery);
}

void BlockOutput::note_slow_paths() const {
  for (std::size_t i = first_; i < first_ + sections_.size(); ++i) {
    const std::size_t elements = section(i).elements;
    // The warning comes once, when the step's count reaches `large_input`.
    const std::atomic_ref slow_elements(step(i).slow_elements);
    if (!step(i).slow_node || slow_elements >= block_sizes().large_input) continue;
    if ((slow_elements += elements) < block_sizes().large_input) continue;
    if (const NodePtr slow = step(i).slow_node->pin()) note_slow_path(*slow, step(i).slow_path);
  }
}

bool BlockOutput::suits_all_steps(IntervalCheck check) const {
  for (std::size_t i = first_; i < first_ + sections_.size(); ++i) {
    const NodePtr node = step(i).life->pin();
    if (node && !step(i).accepts_interval(section(i), check)) return false;
  }
  return true;
}

// Warns of nodes that were connected after the block was planned, and so have no section. When the graph changes, the
// source drops its pending blocks, but it cannot take back an output that it has sent.
void BlockOutput::warn_of_new_branches(std::size_t index) const {
  if (!step(index).checked_shape.take_change()) return;
  for (const NodePtr& branch : downstreams_of(step(index).node)) {
    if (has_branch(index, *branch)) continue;
    log(LogLevel::kWarning, "stream",
        shown_name(*branch) +
            " misses elements that were in flight when it was connected, because workers had already processed them "
            "for the earlier nodes. Call stop() and drain() on the source before you change the graph");
  }
}

void BlockOutput::enter(std::size_t index, NodeBase& from, const Ticket& ticket, Delivery& delivery) const {
  if (encodes_rows(step(index))) return write_rows(index, delivery);
  // Add up the slots and bytes of this step and its descendants, because their results pass a gate together. Single
  // values take one slot each. Within a watermark interval, where first_ > 0, each partial result takes one.
  std::size_t slots = 0;
  std::size_t bytes = 0;
  bool has_counts = false;  // Counts travel even without results, to keep their position among the barriers.
  for (std::size_t i = index; i < end_of(index); ++i) {
    const Section& each = section(i);
    has_counts = has_counts || each.elements > 0 || each.filtered > 0;
    if (each.bytes == 0) continue;
    bytes += each.bytes;
    const std::size_t packed = std::max(std::min(each.elements, kUsualSlotsOfSection), each.bytes / kBytesOfSlot);
    const std::size_t of_results = first_ > 0 ? each.partials : packed;
    slots += step(i).sent.operation == StepOperation::kEncodeValues ? each.elements : of_results;
  }
  const NodePtr node = bytes > 0 || has_counts ? step(index).life->pin() : nullptr;
  if (!node) return;
  count_input(*node, section(index));
  const OutputCursor cursor{*this, index, ticket, std::max<std::size_t>(slots, 1), bytes};
  // deliver() returns false if the step ends its branch, or passes the output on itself, possibly after a wait.
  if (step(index).deliver(section(index), from, cursor, delivery)) leave(index, ticket, delivery);
}

void BlockOutput::leave(std::size_t index, const Ticket& ticket, Delivery& delivery) const {
  const NodePtr node = step(index).life->pin();
  if (!node) return;
  step(index).count_output(section(index));
  enter_branches(index, ticket, delivery);
}

void BlockOutput::enter_branches(std::size_t index, const Ticket& ticket, Delivery& delivery) const {
  warn_of_new_branches(index);
  for (std::size_t next = index + 1; next < end_of(index); next = end_of(next))
    enter(next, step(index).node, ticket, delivery);
}

BlockResults::Deliver OutputCursor::continuation() const {
  return [self = output.shared_from_this(), step = index](const Ticket& own, Delivery& turn) {
    self->leave(step, own, turn);
  };
}

}  // namespace penstock::detail
