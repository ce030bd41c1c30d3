#include "client/blocks/parcel.hpp"

#include <algorithm>
#include <atomic>
#include <utility>

#include "client/blocks/block_results.hpp"
#include "client/blocks/epochs.hpp"
#include "client/blocks/slow_paths.hpp"
#include "client/core/in_flight.hpp"
#include "client/streams/remote_nodes.hpp"
#include "client/streams/scatter_gate.hpp"
#include "penstock/detail/graph/node_meter.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "penstock/detail/nodes/encoding_sink.hpp"
#include "penstock/log.hpp"
#include "runtime/graph/errors/origins.hpp"
#include "runtime/graph/slow_path.hpp"
#include "runtime/sources/blocks/read_ahead.hpp"

namespace penstock::detail {
namespace {

// These let partial results and rows count for about as much as a run, so that the same limits bound the work before a snapshot.
constexpr std::size_t kUsualSlotsOfSection = 1024;
constexpr std::size_t kBytesOfSlot = 512;

[[noreturn]] void refuse_results(const Decoder& in) {
  throw Unavailable("the results of a block cannot be decoded: " + in.error());
}

void count_in_meter(NodeBase& node, std::size_t taken, std::size_t emitted) {
  if (node.meter() == nullptr) return;
  if (taken > 0) node.meter()->taken(taken);
  if (emitted > 0) node.meter()->emitted(emitted);
}

void count_work_of_worker(NodeBase& node, std::size_t elements) {
  if (node.meter() != nullptr) node.meter()->did_in_block(elements);
}

// With a delivery of its own, so that no error hides another one. `all` waits for it.
void deliver_apart(NodeBase& node, Delivery& all, absl::FunctionRef<void(Delivery&)> action) {
  Delivery own;
  guarded(node, own, [&] {
    const OutcomeDelivery scope(own);  // so that a later scatter makes it wait
    action(own);
  });
  if (report_if_over(node, own)) return;
  std::move(own).finish([graph = node.graph(), held = all.hold()](std::exception_ptr error) {
    if (error) graph->report(std::move(error));
  });
}

// With a state in PostgreSQL, a sink may write only while this copy of the program is in charge.
void write_to_sink(NodeBase& sink, const NodeBase& from, std::string_view rows, Delivery& delivery) {
  if (sink.snapshotter() != nullptr &&
      !sink.snapshotter()->element_enters(*sink.inlets().front(), from, nullptr, delivery))
    return;
  guarded(sink, delivery, [&] { dynamic_cast<EncodingSink&>(sink).write_encoded(rows, delivery); });
}

}  // namespace

Parcel::Parcel(Block block, std::size_t first, std::size_t end, Decoder& in)
    : block_(std::move(block)), first_(first), sections_(end - first) {
  for (std::size_t i = first; i < end; i = step(i).kind == StepKind::kClock ? step(i).end : i + 1) {
    if (has_stage(step(i).kind)) {
      if (!in.read(sections_[i - first].filtered)) refuse_results(in);
      continue;
    }
    SectionHead head;
    std::string_view content;
    if (!in.bytes(&head, sizeof head) || !in.take(head.bytes, content)) refuse_results(in);
    sections_[i - first] = {head, content};
  }
}

bool Parcel::claim_sinks() const {
  const std::vector<Step>& steps = block_.pipeline->steps;
  const MutexLock lock(shape_mutex());
  if (std::ranges::any_of(steps, [](const Step& each) { return each.sink != nullptr && each.node->destroyed(); }))
    return false;
  for (const Step& each : steps) {
    if (each.sink != nullptr) note_rows_in_flight(*each.node, weak_from_this());
  }
  return true;
}

// The sink cannot stay until the turn of the parcel, because the queue may wait for a delivery that only dismantle() releases.
void Parcel::before_dismantle(const NodeBase& sink) const {
  const auto hold = GraphHold::if_alive(sink.graph());
  if (!hold) return;
  Delivery delivery;
  for (std::size_t i = 0; i < sections_.size(); ++i) {
    if (step(i).node->id() == sink.life()->id()) write_rows(i, delivery);
  }
  std::move(delivery).finish([graph = sink.graph()](std::exception_ptr error) {
    if (error) graph->report(std::move(error));
  });
}

// A sink that the program has removed gets its rows only in place of a new node, which cannot take them.
// It exists while its section is not over, because of before_dismantle().
void Parcel::write_rows(std::size_t index, Delivery& delivery) const {
  if (section(index).bytes == 0 || std::exchange(section(index).is_over, true)) return;
  std::size_t before = index - 1;
  while (step(before).end <= index) --before;
  const NodePtr from = step(before).node->pin();
  const auto wants_rows = [&](const NodePtr& branch) {
    return branch.get() == step(index).sink || !has_branch(before, *branch);
  };
  if (!from || std::ranges::none_of(downstreams_of(*from), wants_rows)) return;
  count_in_meter(*step(index).sink, section(index).elements, 0);
  count_work_of_worker(*step(index).sink, section(index).elements);
  write_to_sink(*step(index).sink, *from, section(index).content, delivery);
}

bool Parcel::has_branch(std::size_t index, const NodeBase& branch) const {
  std::size_t next = index + 1;
  while (next < step(index).end && step(next).node->id() != branch.life()->id()) next = step(next).end;
  return next < step(index).end;
}

inline OriginId Parcel::read_origin(Decoder& in) const {
  SentLine line = 0;
  if (!in.bytes(&line, sizeof line)) refuse_results(in);
  line -= static_cast<SentLine>(block_.first_line);
  return block_.origin != kUnknownOrigin && line <= block_.lines ? block_.origin + line : kUnknownOrigin;
}

void Parcel::send(NodeBase& source, OriginId origin, Delivery& delivery) {
  block_.origin = origin;
  count_in_meter(source, 0, section(0).elements);
  count_work_of_worker(source, section(0).elements);
  note_slow_paths();
  enter(0, source, {}, delivery);
}

void Parcel::note_slow_paths() const {
  for (std::size_t i = first_; i < first_ + sections_.size(); ++i) {
    const std::size_t elements = section(i).elements;
    const std::atomic_ref slow_elements(step(i).slow_elements);
    if (!step(i).slow_node || slow_elements >= block_sizes().large_input) continue;
    if ((slow_elements += elements) < block_sizes().large_input) continue;
    if (const NodePtr slow = step(i).slow_node->pin()) note_slow_path(*slow, step(i).slow_path);
  }
}

// The source drops its blocks when the graph changes, but it cannot take back a parcel.
void Parcel::warn_of_new_branches(std::size_t index, NodeBase& node) const {
  if (!step(index).checked_shape.take_change()) return;
  for (const NodePtr& branch : downstreams_of(node)) {
    if (has_branch(index, *branch)) continue;
    log(LogLevel::kWarning, "stream",
        shown_name(*branch) +
            " misses elements that were in flight when it was connected, because workers had already processed them "
            "for the earlier nodes. "
            "Call stop() and drain() on the source before you change the graph");
  }
}

void Parcel::pass_on(std::size_t index, const Ticket& ticket, Delivery& delivery) const {
  const NodePtr node = step(index).node->pin();
  if (!node) return;
  warn_of_new_branches(index, *node);
  if (has_stage(step(index).kind)) {
    static_cast<RemoteMapNode&>(*node).filtered_in_blocks().add(section(index).filtered);
  } else if (step(index).kind != StepKind::kClock) {
    count_in_meter(*node, 0, section(index).elements);
  }
  for (std::size_t next = index + 1; next < step(index).end; next = step(next).end)
    enter(next, *node, ticket, delivery);
}

// `ticket` has the slots of the last gate.
void Parcel::enter(std::size_t index, NodeBase& from, const Ticket& ticket, Delivery& delivery) const {
  if (step(index).kind == StepKind::kSink) return write_rows(index, delivery);
  std::size_t slots = 0;
  std::size_t bytes = 0;
  bool has_counts = false;  // they travel even without results, to keep their position among the cuts
  for (std::size_t i = index; i < step(index).end; ++i) {
    const Section& each = section(i);
    has_counts = has_counts || each.elements > 0 || each.filtered > 0;
    if (each.bytes == 0) continue;
    bytes += each.bytes;
    const std::size_t packed = std::max(std::min(each.elements, kUsualSlotsOfSection), each.bytes / kBytesOfSlot);
    slots += step(i).kind == StepKind::kValues ? each.elements : first_ > 0 ? each.partials : packed;
  }
  const NodePtr node = bytes > 0 || has_counts ? step(index).node->pin() : nullptr;
  if (!node) return;
  slots = std::max<std::size_t>(slots, 1);
  count_in_meter(*node, section(index).elements, 0);
  const auto later = [&] {
    return [self = shared_from_this(), index](const Ticket& own, Delivery& turn) { self->pass_on(index, own, turn); };
  };
  Decoder in(section(index).content);
  switch (step(index).kind) {
    case StepKind::kGate:
      return static_cast<Scatter&>(*node).enter(std::make_shared<BlockResults>(later()), slots, bytes, delivery);
    case StepKind::kQueue:
      return static_cast<InOrder&>(*node).push(BlockResults::queued(ticket, later()), delivery);
    case StepKind::kValues: {
      std::vector<std::string_view> values;
      values.reserve(std::min(slots, bytes));
      std::vector<OriginId> origins;
      origins.reserve(values.capacity());
      return guarded(*node, delivery, [&] {
        while (in.left() > 0) {
          origins.push_back(read_origin(in));
          if (!in.view(values.emplace_back())) refuse_results(in);
        }
        const RunScope run(values.size());
        dynamic_cast<Inlet<RemoteElement>&>(*node).push(
            BlockResults::run_of(ticket, std::move(values), origins, block_.owner, block_.each), delivery);
      });
    }
    case StepKind::kClock:
      return deliver_epochs(index, *node, from, delivery);
    case StepKind::kFold:
      count_work_of_worker(*node, section(index).elements);
      if (!step(index).windows->merge_from(in, delivery)) refuse_results(in);
      return;
    case StepKind::kTable:
      count_work_of_worker(*node, section(index).elements);
      // The cut of the table may have passed before the table had ended, and nothing records a parcel.
      if (from.snapshotter() != nullptr)
        node->snapshotter()->abort_since(from.snapshotter()->last_barrier(),
                                         "a block was in flight to '" + node->name() + "'");
      [[fallthrough]];
    default:
      return pass_on(index, ticket, delivery);
  }
}

void Parcel::deliver_epochs(std::size_t index, NodeBase& node, NodeBase& from, Delivery& delivery) const {
  FoldingClock& clock = *step(index).clock;
  for (Decoder in(section(index).content); in.left() > 0;) {
    EpochHead head;
    std::string_view elements;
    if (!in.read(head) || !in.view(elements)) refuse_results(in);
    const auto epoch = std::make_shared<const Parcel>(block_, index + 1, step(index).end, in);
    const bool is_plain = clock.accepts(head.newest) && clock.present_watermark() < head.behind_from &&
                          epoch->suits_windows(head.behind_from);
    if (step(index).has_elements && !is_plain) {
      for (Decoder each(elements); each.left() > 0;) {
        bool is_read = false;
        const OriginId origin = read_origin(each);
        deliver_apart(from, delivery, [&](Delivery& own) {
          own.set_origin(origin);
          is_read = clock.receive_from(each, own);
        });
        if (!is_read) refuse_results(each);
      }
      continue;
    }
    count_in_meter(node, 0, head.elements);
    count_work_of_worker(node, head.elements);
    epoch->note_slow_paths();
    deliver_apart(from, delivery, [&](Delivery& own) {
      epoch->pass_on(index, {}, own);
      clock.have_passed(head.oldest, head.newest, head.disorder, own);
    });
  }
}

// For an epoch: whether no window finds an element behind its watermark, or may reach its limit.
bool Parcel::suits_windows(EventNanos behind_from) const {
  std::size_t in_flight = 0;
  for (std::size_t i = first_; i < first_ + sections_.size(); ++i) {
    if (step(i).kind == StepKind::kGate) in_flight += 2 * client::InFlight::kMost;
    const NodePtr node = step(i).windows != nullptr ? step(i).node->pin() : nullptr;
    if (!node) continue;
    const FoldingWindows& windows = *step(i).windows;
    const std::size_t more = (section(i).partials + in_flight) * step(i).windows_per_element;
    if (windows.present_watermark() >= behind_from || windows.open_windows() + more > step(i).max_windows) return false;
  }
  return true;
}

}  // namespace penstock::detail
