// The figures of all nodes of a graph, for the dashboard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "penstock/detail/graph/description.hpp"
#include "penstock/detail/graph/graph.hpp"
#include "penstock/detail/graph/node_meter.hpp"
#include "penstock/detail/graph/stamp.hpp"

namespace penstock::detail {

// The elements between a scatter() and its gather().
struct InFlightReport {
  std::size_t used = 0;          // elements in flight
  std::size_t limit = 0;         // emit() waits beyond it
  std::uint64_t finished = 0;    // elements that have left, in total
  std::uint64_t blocked_ns = 0;  // how long an emit() has waited for a free slot, in total
  std::uint64_t oldest_ns = 0;   // the age of the oldest element, to about a second
};

// Of a node for event time.
struct TimeReport {
  EventNanos watermark = kUntimed;
  std::uint64_t open = 0;       // windows, or keys of keyed_process()
  std::uint64_t late = 0;       // elements
  std::string partition = {};   // of an event_time(): the one that holds its watermark back
  std::uint64_t ahead_ns = 0;   // how far the fastest partition is ahead of that one
  std::uint64_t dropped = 0;    // late elements of this run that neither late() nor an error policy has taken
  bool awaits_backlog = false;  // of an event_time(): any_order holds its watermark back
  std::uint64_t raised = 0;     // late elements that also count as failed
};

// The input that waits for a source.
struct LagReport {
  std::uint64_t amount = 0;
  bool is_in_bytes = false;  // otherwise in messages
};

// Of an exchange between several shards.
struct MailReport {
  std::uint64_t incoming_bytes = 0;  // that wait for this shard
  std::uint64_t outgoing_bytes = 0;  // from this shard, that their receivers have not taken
  std::optional<std::size_t> awaited_shard = {};
};

// Where the rows of a node have gone. One run may have a negative count, if it finishes the rows of an earlier run.
struct RowCounts {
  RowCounts& operator+=(const RowCounts& more);
  bool operator==(const RowCounts&) const = default;

  std::int64_t read = 0;
  std::int64_t filtered = 0;
  std::int64_t late = 0;
  std::int64_t failed = 0;
  std::int64_t aggregated = 0;
  std::int64_t waiting = 0;
  std::int64_t written = 0;
  std::int64_t set_aside = 0;  // written by a sink of dead letters or late elements
};

// The counts that a state has from earlier runs.
struct EarlierRows {
  std::map<std::uint64_t, RowCounts> of_nodes;  // by id
  RowCounts of_removed_nodes;
  bool is_partial = false;  // some run has not counted its rows
};

// One call of a program may make several nodes. The dashboard shows an inner one as a part of its neighbour.
enum class NodePart : std::uint8_t { kWhole, kOfPrevious, kOfNext };

struct NodeReport {
  Description::Node node;
  NodeMeter::Figures figures = {};
  bool on_workers = false;        // its function runs there, and workers measure it
  InFlightReport in_flight = {};  // only for scatter()
  std::size_t held = 0;           // finished elements that wait for an earlier one; only for gather()
  std::size_t ready = 0;          // finished elements that can leave; only for gather()
  // Adds figures that need other locks. Called without shape_mutex(), so it must not refer to the node.
  std::function<void(NodeReport&)> rest = nullptr;
  bool is_scatter = false;
  std::string location = {};  // of the lambda of a node without a name, such as "main.cpp:12"
  std::string elements = {};  // with show_elements: see ElementSamples::report()
  std::optional<TimeReport> time = {};
  std::optional<LagReport> lag = {};
  std::optional<MailReport> mail = {};
  bool has_failed = false;     // of a source: an error has stopped it
  std::string slow_path = {};  // see note_slow_path()
  NodePart part = NodePart::kWhole;
  std::string dead_letter_file = {};  // all sinks of this file and their streams are shown as one node
  std::uint64_t part_of = 0;          // the id of the node that shows it; 0: it is shown itself
  std::string title = {};             // replaces its name in the drawing
  RowCounts rows = {};                // a node sets only those that its meter cannot tell
  bool takes_results = false;         // of tasks, so it counts the rows that the filters before it have dropped
};

// The copies of a program that share a state, as their database sees them.
struct CopiesReport {
  struct Shard {
    std::string holder = {};    // the copy that runs it, such as "host:pid"; empty: none
    std::string previous = {};  // the copy that ran it before the last takeover
    std::optional<NodeMeter::Clock::time_point> takeover = {};  // the last one
  };

  std::string name;                        // PersistOptions::name
  std::size_t own = 0;                     // the shard of this copy
  NodeMeter::Clock::time_point read = {};  // when this copy has asked the database
  std::vector<Shard> shards = {};          // one, if the stream has no shards
  std::vector<std::string> standbys = {};  // like `holder`
  std::string split_keys = {};             // says which node has keys that another shard has too, without a full stop
  std::optional<MailReport> mail = {};     // of all exchanges
};

// Of a persisted graph.
struct SnapshotReport {
  static constexpr std::size_t kMostRecent = 10;
  struct Recent {
    NodeMeter::Clock::time_point began;
    std::uint64_t duration_ns = 0;  // until it was in the file, or had failed
    std::uint64_t bytes = 0;        // that it has changed
    std::string problem = {};       // why it was not saved
  };

  std::uint64_t saved = 0;        // snapshots of this run
  std::uint64_t failed = 0;       // the same
  std::uint64_t age_ns = 0;       // of the last one that was saved, since it began
  std::uint64_t duration_ns = 0;  // of that one, until it was in the file
  std::uint64_t bytes = 0;        // that it has changed
  std::uint64_t file_bytes = 0;
  std::string problem = {};         // why snapshots are stuck or fail, as a sentence without a full stop
  std::vector<Recent> recent = {};  // oldest first
  std::optional<CopiesReport> copies = {};
  std::shared_ptr<const EarlierRows> earlier_rows = {};
};

struct GraphReport {
  std::string name;  // of its source; if that has none, of its first function on workers, or of its first node
  std::vector<NodeReport> nodes;  // in the order of creation
  std::vector<Description::Edge> edges;
  std::size_t left_out = 0;  // nodes beyond kMostNodes
  std::optional<SnapshotReport> snapshot = {};
  // Why the stream has failed if it ends now, without a full stop. Errors that a policy has handled do not count.
  std::string failure = {};
  RowCounts rows_of_removed_nodes = {};
  bool has_partial_rows = false;
  bool is_standby = false;
  bool is_ready = false;  // persist() has loaded the state, or has checked it as a standby
};

}  // namespace penstock::detail
