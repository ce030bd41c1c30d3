// The facts that a node declares about itself. Snapshots, drawings, the monitor and the planner of blocks must know how
// each node treats its elements. They ask for these facts, and never compare the node's kind or name, so a new node
// needs no change in them. For example, if a node passes kFilteringNode to its base, the monitor counts the elements
// that it drops as filtered.
#pragma once

#include <cstdint>

namespace penstock::detail {

// Chooses the shape of a node in a drawing.
enum class Role : std::uint8_t { kSource, kSink, kMap, kBuffer, kWindow, kJoin, kRemote };

// Says whether an element is still needed after a snapshot has passed the node.
enum class ElementUse : std::uint8_t {
  kUnknown,   // the node may pass its elements on, and its state may contain them
  kPasses,    // the node may pass them on, but its state contains none that it will use
  kConsumes,  // the node gives them to a function or writes them, and only the result remains
  kStores,    // its state contains them
};

// The facts of one node, which never change. They are an argument of the node's constructor, because virtual functions
// would be compiled for each type of node. The defaults are safe. In the comments below, "it" is the node.
struct NodeFacts {
  Role role = Role::kMap;  // with kMap, the node's inputs and outputs tell whether it is a source, a sink or a join
  ElementUse elements = ElementUse::kUnknown;
  bool takes_emits : 1 = false;         // it has an input, but elements may also enter the graph here
  bool may_end_early : 1 = false;       // it can end its stream before its input has ended
  bool emits_late : 1 = false;          // it emits the late elements of the node before it
  bool has_table : 1 = false;           // its second input gives no results itself, and each shard needs all of it
  bool replaces_rows : 1 = false;       // each element replaces the row with its key, so the whole input may come again
  bool can_be_durable : 1 = false;      // it is a source whose option `durable` is true or unset
  bool needs_whole_input : 1 = false;   // it holds all results back until a finite input has ended
  bool sends_table : 1 = false;         // once its table has ended, workers may do its work
  bool filters : 1 = false;             // the elements that it neither emits nor fails count as filtered
  bool queues : 1 = false;              // the elements that it neither emits nor fails count as waiting
  bool borrows_origin : 1 = false;      // it combines elements, but its results have the origin of the newest one
  bool is_transparent : 1 = false;      // it is a scatter() or a gather(), which the local graph does not have
  bool keeps_no_views : 1 = false;      // neither its state nor its results can refer to its elements
  bool uses_event_time : 1 = false;     // it makes watermarks, or waits for them
  bool merges_partials : 1 = false;     // it is a window in event time or a total, which can take partial results
  bool assigns_times : 1 = false;       // it is an event_time(), and derives from WatermarkMaker
  bool is_scatter : 1 = false;          // it derives from Scatter
  bool keeps_runs : 1 = false;          // it passes the runs of a distributed stream on whole, in their order
  bool is_serial : 1 = false;           // each of its tasks needs the state that an earlier task returns
  bool ignores_watermarks : 1 = false;  // it has no use for watermarks, except to pass them on
  bool begins_again : 1 = false;        // it is a source that emits its input again in a run without a saved position
  bool may_be_endless : 1 = false;      // it is a finite source whose end may never come, such as a pipe
  bool is_one_to_one : 1 = false;       // it emits one result for each element, and reports failures in their turn
  bool pairs_by_number : 1 = false;     // it is a zip(), and implements lacks_element()
  bool forgets_rows : 1 = false;        // it has a table, which must not keep the rows that its source has lost
  bool keeps_rows : 1 = false;          // it is a table(), which is right only if it gets all changes since the first
};
static_assert(sizeof(NodeFacts) <= 8, "each node stores its facts, and its constructor gets them in one register");

// The facts of the usual kinds of nodes.
inline constexpr NodeFacts kPassingNode{.elements = ElementUse::kPasses};
inline constexpr NodeFacts kConsumingNode{.elements = ElementUse::kConsumes};
inline constexpr NodeFacts kQueueingNode{.role = Role::kBuffer, .elements = ElementUse::kPasses, .queues = true};
inline constexpr NodeFacts kDelayingNode{.role = Role::kBuffer, .elements = ElementUse::kStores, .queues = true};
inline constexpr NodeFacts kSamplingNode{.role = Role::kBuffer, .elements = ElementUse::kStores, .filters = true};
inline constexpr NodeFacts kFilteringNode{.elements = ElementUse::kPasses, .filters = true};
inline constexpr NodeFacts kAwaitingNode{.elements = ElementUse::kConsumes, .queues = true};
inline constexpr NodeFacts kWindowingNode{Role::kWindow, ElementUse::kStores};
inline constexpr NodeFacts kTransportNode{Role::kRemote, ElementUse::kPasses};
inline constexpr NodeFacts kTransparentNode{
    .role = Role::kRemote, .elements = ElementUse::kPasses, .is_transparent = true};
inline constexpr NodeFacts kScatterNode{
    .role = Role::kRemote, .elements = ElementUse::kPasses, .is_transparent = true, .is_scatter = true};
inline constexpr NodeFacts kSerialRemoteNode{.elements = ElementUse::kConsumes, .keeps_runs = true, .is_serial = true};

// Returns the same facts for a node that works in event time.
constexpr NodeFacts in_event_time(NodeFacts facts) {
  facts.uses_event_time = true;
  return facts;
}
// Returns the same facts for a node that has one result for each element.
constexpr NodeFacts one_to_one(NodeFacts facts) {
  facts.is_one_to_one = true;
  return facts;
}
// Returns the same facts for a node that can merge partial results.
constexpr NodeFacts merging_partials(NodeFacts facts) {
  facts.merges_partials = true;
  return facts;
}
// Returns the same facts for a node of a distributed stream that keeps runs whole.
constexpr NodeFacts keeping_runs(NodeFacts facts) {
  facts.keeps_runs = true;
  return facts;
}

}  // namespace penstock::detail
