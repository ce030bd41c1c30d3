// A copy of the core's state and statistics at one moment, for the dashboard.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "scheduler/core/resources.hpp"
#include "scheduler/core/row_fates.hpp"
#include "scheduler/core/types.hpp"

namespace penstock::scheduler {

// A part of a worker thread's timeline. Neighbouring runs of one plan are merged if they and the gap between them are
// too short to see, which bounds the memory at any task rate.
struct Span {
  TimePoint begin;
  TimePoint end;
  std::string label;        // of the plan
  std::uint64_t tasks = 1;  // how many runs were merged
  bool failed = false;      // at least one of them failed
};

struct MemorySample {
  TimePoint at;
  std::uint64_t bytes = 0;
};

// A task that has run for some time.
struct RunningSnapshot {
  std::string task;  // the label of its plan
  std::string client_name;
  ClientId client{};         // with `stream`: the stream that it belongs to
  std::uint64_t stream = 0;  // 0: none, because a program submitted the task itself
  std::string stream_name;
  std::uint32_t thread = 0;
  TimePoint begin;
  Duration usual{};           // the mean run time of such tasks; 0: none has finished
  bool is_abandoned = false;  // nothing needs its result, but it has not stopped yet
};

struct WorkerSnapshot {
  WorkerId id{};
  std::string name;
  std::uint32_t threads = 0;
  std::uint64_t memory = 0;        // resident bytes
  std::uint64_t memory_limit = 0;  // 0: unlimited
  double cpu = 0;                  // CPU cores in use
  std::uint64_t assigned = 0;      // tasks that were sent to it and have not finished
  std::uint64_t done = 0;
  std::uint64_t failed = 0;
  bool leaving = false;
  std::uint64_t waiting = 0;  // assigned tasks that wait for other tasks
  Resources resources;        // all of them
  Resources free;             // not taken by a task
  TimePoint joined;
  TimePoint heard;
  std::vector<std::vector<Span>> timeline;   // for each thread the last 30 s, oldest first
  std::vector<RunningSnapshot> running;      // the longest first
  std::vector<MemorySample> memory_history;  // of the last 10 min, oldest first
  std::string output;                        // the last lines
  std::string build = {};                    // its program and own libraries; empty: unknown
  std::uint64_t abandoned = 0;               // threads that run tasks which nothing needs any more
  std::string broken = {};                   // if it fails tasks that succeed elsewhere: a sentence for people

  std::uint64_t busy_threads() const { return std::min<std::uint64_t>(assigned - waiting + abandoned, threads); }
};

struct ClientSnapshot {
  ClientId id{};
  std::string name;
  std::uint64_t waiting = 0;
  std::uint64_t assigned = 0;
  std::uint64_t done = 0;
  std::uint64_t failed = 0;
  TimePoint joined;
};

// The figures of one stage of a plan, or of all stages with the same name.
struct StageSnapshot {
  std::string name;
  std::uint64_t calls = 0;
  std::uint64_t failed = 0;
  Duration mean{};
  Duration time{};  // total time of all calls, estimated
};

struct PlanSnapshot {
  PlanId id{};
  std::string label;
  std::uint64_t waiting = 0;
  std::uint64_t assigned = 0;
  std::uint64_t done = 0;
  std::uint64_t failed = 0;
  Duration mean_run{};  // an exponentially weighted mean
  std::vector<StageSnapshot> stages = {};
};

// A program that a client has offered.
struct ProgramSnapshot {
  enum class Place { kClient, kComing, kHere };

  std::string name;
  std::string sha256;  // raw
  std::uint64_t size = 0;
  std::uint64_t clients = 0;     // connected clients that offer it
  Place place = Place::kClient;  // the location of its file
  std::uint64_t running = 0;     // hosts that run it
  std::uint64_t failed = 0;      // hosts on which it does not run
  std::string failure;           // of the last host or upload that failed
};

// Counts of durations in buckets that grow exponentially. Bucket i holds durations in (kFirst * 2^(i/2), kFirst *
// 2^((i+1)/2)], and the first bucket also all shorter ones.
struct HistogramSnapshot {
  std::vector<double> upper_seconds;  // inclusive upper bound of each bucket, ascending
  std::vector<std::uint64_t> counts;  // has one more entry than upper_seconds, for durations above all bounds
  std::uint64_t count = 0;
  double sum_seconds = 0;
};

struct RateSample {  // one second
  TimePoint at;      // the end of that second
  std::uint64_t done = 0;
  std::uint64_t failed = 0;
};

struct ErrorSample {
  std::uint64_t id = 0;  // counts failed tasks, from 1
  TimePoint at;
  Failure failure;
  std::string client;  // its name

  // An earlier attempt of the same task, whose worker died.
  struct Death {
    TimePoint at;
    std::string worker;
    std::string reason;
    bool in_setup = false;  // see WorkerExited::setup
  };
  ClientId client_id{};
  std::uint64_t position = 0;  // with `client_id`: the same for all attempts of a task; 0: unknown
  std::uint64_t input_bytes = 0;
  TimePoint submitted;
  Duration run{};
  std::vector<Death> deaths = {};         // oldest first
  std::vector<std::uint64_t> nodes = {};  // of its stream, whose functions the task ran
};

// Counters since the scheduler started. "Dropped" messages came from outside and did no harm.
struct Counters {
  std::uint64_t submitted = 0;
  std::uint64_t done = 0;
  std::uint64_t failed = 0;
  std::uint64_t cancelled = 0;
  std::uint64_t input_lost = 0;  // returned to the client, which submits them again
  std::uint64_t dispatched = 0;
  std::uint64_t redispatched = 0;  // after a worker was lost
  std::uint64_t workers_lost = 0;
  std::uint64_t clients_lost = 0;      // clients that left with unfinished tasks
  std::uint64_t dropped_outcomes = 0;  // of an old attempt, or of a cancelled or unknown task
  std::uint64_t dropped_submits = 0;   // repeated ids
  std::uint64_t dropped_other = 0;     // unknown peers, plans or ids
  std::uint64_t refused_peers = 0;
  std::uint64_t dropped_connections = 0;  // that did not speak the protocol; filled in by the driver
};

// ---- streams ----

struct StreamError {
  TimePoint at;
  std::string type;
  std::string text;
  std::string origin = {};  // of its element
};

// Errors count as recent for this long.
inline constexpr std::chrono::minutes kRecentErrors{10};

// The errors of a node that runs in a client.
struct NodeErrorSnapshot {
  ClientId client{};
  std::string client_name;
  std::uint64_t stream = 0;
  std::string stream_name;
  std::uint64_t node = 0;
  std::string node_name;
  bool of_tasks = false;  // the node is a gather(), whose errors are those of tasks
  std::uint64_t failed = 0;
  std::uint64_t recent = 0;
  StreamError last;
};

// Why the tasks of a node do not run, although the cluster may have idle threads.
struct Obstacle {
  enum class Kind { kNone, kFewWorkers, kUpload, kNoResources, kNoCode };  // the worst one is last
  Kind kind = Kind::kNone;
  std::string text = {};  // the reason, and what to do
};

// Of a node for event time, or of all those of a stream.
struct StreamTime {
  std::int64_t watermark = INT64_MIN;  // in ns since 1970
  std::int64_t clock = 0;              // of the client
  std::uint64_t open = 0;              // windows
  std::uint64_t late = 0;              // elements
  std::string partition = {};          // that holds the watermark of an event_time() back
  double ahead_seconds = 0;            // how far the fastest partition is ahead of that one
  std::uint64_t dropped = 0;           // late elements of this run that nothing has taken
  bool awaits_backlog = false;         // any_order holds the watermark back on purpose

  bool has_begun() const { return watermark != INT64_MIN; }
  bool has_ended() const { return watermark == INT64_MAX; }
  bool is_running() const { return has_begun() && !has_ended(); }
  double watermark_seconds() const { return static_cast<double>(watermark) / 1e9; }
  double seconds_behind() const { return static_cast<double>(clock) / 1e9 - watermark_seconds(); }
};

// The snapshots that persist() writes to the state file of a stream.
struct StreamSaving {
  struct Recent {
    TimePoint began;
    Duration duration{};
    std::uint64_t bytes = 0;
    std::string problem = {};  // why it was not saved
  };
  std::uint64_t saved = 0;   // since the program started
  std::uint64_t failed = 0;  // the same
  TimePoint began = {};      // the last one that was saved; so its age also grows if the program stops reporting
  Duration duration{};       // of that one
  std::uint64_t bytes = 0;   // that it has changed
  std::uint64_t file_bytes = 0;
  std::string problem = {};         // why snapshots are stuck or fail; empty: they work
  std::vector<Recent> recent = {};  // oldest first
};

// The copies of a program that share a state: see CopiesReport in streams.proto.
struct StreamCopies {
  struct Shard {
    std::string holder;
    std::string previous = {};
    std::optional<TimePoint> takeover = {};
  };
  std::string name;
  std::size_t own = 0;
  std::vector<Shard> shards = {};
  std::vector<std::string> standbys = {};
  std::string split_keys = {};
  struct Mail {
    std::uint64_t incoming_bytes;
    std::uint64_t outgoing_bytes;
    std::optional<std::size_t> awaited;  // a shard
  };
  std::optional<Mail> mail = {};
  std::optional<TimePoint> read = {};  // when the copy has asked the database; older versions do not tell
};

// The input that waits for a source.
struct SourceLag {
  enum class Trend { kUnknown, kSteady, kGrows, kShrinks };
  struct Sample {
    TimePoint at;
    std::uint64_t amount = 0;
  };
  std::uint64_t amount = 0;
  bool is_in_bytes = false;  // otherwise in messages
  std::uint64_t node = 0;
  std::string name = {};  // of the node
  Trend trend = Trend::kUnknown;
  double per_second = 0;             // the change in the last minute
  std::vector<Sample> history = {};  // the last 5 min, oldest first
};

struct StreamNode {
  std::uint64_t id = 0;
  std::string name;
  std::string kind;
  std::string role;
  bool on_workers = false;
  bool after_gather = false;
  double rate = 0;   // elements per second
  double busy = 0;   // threads: at most 1 for a node in the program
  double waits = 0;  // the part of the time in which it waits for what follows
  Duration mean{};   // for one element
  Duration p50{};
  Duration p99{};
  Duration run_time{};  // for all elements
  std::uint64_t failed = 0;
  std::uint64_t tasks = 0;               // on workers
  Duration stuck{};                      // the run time of one of them that hangs; 0: none
  std::uint64_t held = 0;                // in a gather(): finished elements that wait for an earlier one
  std::uint64_t ready = 0;               // in a gather(): finished elements that wait for the nodes behind it
  std::uint64_t used = 0;                // of a scatter(): elements in flight
  std::uint64_t limit = 0;               // of a scatter()
  std::vector<std::uint64_t> run_times;  // entry i: elements that took less than 2^i ns, and at least half of that
  std::vector<StreamError> errors;       // the last ones
  std::vector<std::pair<std::string, StageSnapshot>> workers;  // by worker
  Obstacle obstacle;
  std::optional<StreamTime> event_time = {};
  std::shared_ptr<const std::string> elements = {};  // unchecked JSON, as in proto/streams.proto
  bool has_failed = false;                           // of a source: an error has stopped it
  std::string slow_path = {};                        // why it gains little from workers, without a full stop
  bool has_remote_calls = false;  // of keyed_process(): it is in the client, but its functions run on workers
  double worker_share = 0;    // of a node in the client: the part of its elements for which workers have done the work
  double worker_busy = 0;     // of such a node: the threads that its own tasks keep busy
  std::uint64_t part_of = 0;  // see user_graph.hpp
  std::string title = {};
  RowFates rows = {};
  std::string location = {};  // of its lambda, such as "main.cpp:12"
};

struct StreamEdge {
  std::uint64_t from = 0;
  std::uint64_t to = 0;
  std::uint64_t order = 0;
  std::uint64_t input = 0;
  bool errors = false;
};

// The elements between scatter() and gather(), by what they wait for.
struct StreamInFlight {
  std::uint64_t used = 0;
  std::uint64_t limit = 0;    // emit() waits at it, but `used` can be higher; 0: the stream has no scatter()
  std::uint64_t waiting = 0;  // for a worker
  std::uint64_t running = 0;
  std::uint64_t held = 0;     // finished, for an earlier element
  std::uint64_t ready = 0;    // finished, for the nodes behind gather()
  std::uint64_t threads = 0;  // of all workers
  std::uint64_t idle_threads = 0;
};

// The elements that a stream loses: see stream_losses.hpp.
struct StreamLoss {
  double share = 0;        // of all nodes on one path together
  std::uint64_t node = 0;  // that loses the largest share, and has the following counts
  std::uint64_t elements = 0;
  std::uint64_t failed = 0;
  std::uint64_t dropped = 0;
};

struct StreamVerdict {
  enum class State {
    kKeepsUp,
    kIdle,
    kWaitsForNode,
    kWaitsForWorkers,
    kHeldForOrder,
    kStalled,
    kNoWorkers,
    kNoFittingWorker,
    kWaitsAtLimit,
    kWaitsForInput,
    kFallsBehind,
    kSourceFailed,
    kDropsElements,
    kElementsFail,
    kWatermarkAhead
  };
  State state = State::kIdle;
  std::uint64_t node = 0;  // that holds the stream up, or else the busiest one; 0: none
  std::string words;       // "waits for write_db"
  std::string text;        // the same as a whole sentence
  bool is_held_up() const { return state != State::kKeepsUp && state != State::kIdle; }
  // Its results lack elements. Such a stream also counts as held up.
  bool is_unhealthy() const {
    return state == State::kDropsElements || state == State::kElementsFail || state == State::kWatermarkAhead;
  }
};

// Identifies one run of a stream on one connection.
using StreamKey = std::pair<ClientId, std::uint64_t>;

struct StreamSnapshot {
  struct Second {
    TimePoint at;
    double in = 0;
    double done = 0;
    std::optional<double> behind = {};  // the seconds between the watermark and the clock
  };
  ClientId client{};
  std::uint64_t id = 0;  // unique among the streams of its client
  std::string name;
  std::string client_name;
  TimePoint joined;
  double in = 0;       // elements per second that its sources emit
  double done = 0;     // the same without those that still wait in it: see stream_flow.hpp
  double blocked = 0;  // the part of the time in which an emit() waits
  Duration oldest{};   // the age of the oldest element in flight
  std::uint64_t total_in = 0;
  std::uint64_t total_done = 0;
  std::uint64_t failed = 0;
  StreamInFlight in_flight;
  std::optional<StreamTime> event_time;
  std::optional<StreamSaving> saving;
  std::vector<StreamNode> nodes;
  std::vector<StreamEdge> edges;
  std::uint64_t left_out = 0;   // nodes of a very large graph
  std::vector<Second> history;  // the last 5 min, oldest first
  StreamVerdict verdict;
  TimePoint since;      // of the verdict
  double gathered = 0;  // elements per second whose slot in an in-flight limit has become free
  std::vector<SourceLag> lags;
  std::string program;                 // the same on all connections of a client
  std::optional<StreamKey> first_run;  // if it continues the row of a stream that has ended
  std::uint64_t restarts = 0;
  std::shared_ptr<const StreamCopies> copies;  // only with `saving`; its `own` is one of its shards
  std::optional<StreamLoss> loss;              // only a large one
  std::optional<StreamRows> rows;              // older clients count none

  bool has_shard_of(const StreamSnapshot& other) const {
    return copies && other.copies && copies->name == other.copies->name && copies->own == other.copies->own;
  }
  StreamKey key() const { return {client, id}; }
  StreamKey row() const { return first_run.value_or(key()); }
};

// A stream that has failed, was lost or is incomplete needs attention for this long.
inline constexpr std::chrono::hours kLongestAttention{24};

struct EndedStream {
  enum class How { kFinished, kFailed, kLost, kUnknown };  // kUnknown: its program has not told
  std::shared_ptr<const StreamSnapshot> last;
  How how = How::kFinished;
  TimePoint at;
  std::string reason = {};             // why it has failed, was lost or is incomplete, without a full stop
  std::optional<TimePoint> back = {};  // when another stream continued its row
  bool is_dismissed = false;
  bool is_incomplete = false;  // it has lost a large share of the elements of its run

  bool has_died() const { return how == How::kFailed || how == How::kLost; }
  bool has_gone_wrong() const { return has_died() || is_incomplete; }
  bool needs_attention(TimePoint now) const {
    return has_gone_wrong() && !back && !is_dismissed && now - at < kLongestAttention;
  }
};

// A worker that was lost.
struct WorkerExitSnapshot {
  struct Running {
    std::string task;
    std::string client;
    std::uint64_t number = 0;
  };
  std::string worker;
  TimePoint at;
  std::string reason;
  std::optional<Duration> back = {};  // the time until a worker with this name joined
  std::vector<Running> running = {};  // the tasks that it ran
  std::string output = {};            // the last lines
};

struct CertificateSnapshot {
  std::string name;
  std::string role;
  double seconds_left = 0;  // of the one with this name that expires first
  bool expires_soon = false;
};

struct Snapshot {
  bool is_local = false;  // of a program without a cluster
  bool is_ready = true;   // such a program has loaded or checked its state
  TimePoint at;
  TimePoint started;
  std::uint64_t waiting = 0;         // in queues
  std::uint64_t running = 0;         // on a thread; an estimate, at most the number of threads of each worker
  std::uint64_t assigned = 0;        // on workers: running or sent in advance
  std::uint64_t workers_wanted = 0;  // for the present load
  Counters counters;
  std::vector<CertificateSnapshot> certificates;  // in the access folder and of open connections
  double throughput = 0;                          // tasks that finished in the last full second
  double latency_p50 = 0;  // seconds from submission to outcome, over the last 10 s; 0 without tasks
  double latency_p99 = 0;
  HistogramSnapshot latency;            // since the start
  HistogramSnapshot run_time;           // run time of the users' functions since the start
  std::vector<RateSample> rates;        // the last 60 s, oldest first
  std::vector<WorkerSnapshot> workers;  // by id
  std::vector<ClientSnapshot> clients;
  std::vector<PlanSnapshot> plans;
  std::vector<StageSnapshot> stages;  // since the start, by name
  std::vector<ProgramSnapshot> programs;
  std::uint64_t hosts = 0;          // supervisors that accept clients' programs
  std::vector<ErrorSample> errors;  // the last 100, oldest first
  std::vector<StreamSnapshot> streams;
  std::uint64_t streams_left_out = 0;          // further streams of clients that have very many
  std::vector<NodeErrorSnapshot> node_errors;  // the node with the newest error first
  std::vector<WorkerExitSnapshot> exits;       // the last 50, newest first
  std::vector<EndedStream> ended;              // newest first
  std::array<std::uint64_t, 4> ended_total{};  // since the start, by EndedStream::How
};

}  // namespace penstock::scheduler
