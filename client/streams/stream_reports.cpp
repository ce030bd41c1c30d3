#include "client/streams/stream_reports.hpp"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <iterator>
#include <set>
#include <string>
#include <utility>

#include "client/log.hpp"
#include "penstock/detail/fork.hpp"
#include "penstock/detail/graph/graph_report.hpp"
#include "proto/features.hpp"
#include "proto/link/callback_thread.hpp"
#include "proto/text.hpp"
#include "runtime/monitor/element_samples.hpp"

namespace penstock::client {
namespace {

constexpr std::size_t kMostStreams = 1000;  // further ones are only counted
// Further streams are not measured before their first report. Includes those that have ended since the last heartbeat.
constexpr std::size_t kMostWatchedAtOnce = 5000;
constexpr std::size_t kLongestText = 500;
constexpr std::size_t kMostElementBytes = std::size_t{1} << 20;  // of all reports in one message

std::string shortened(const std::string& text) { return std::string(proto_text::beginning(text, kLongestText)); }

void encode(const detail::RowCounts& from, v1::RowCounts& to) {
  to.set_read(from.read);
  to.set_filtered(from.filtered);
  to.set_late(from.late);
  to.set_failed(from.failed);
  to.set_aggregated(from.aggregated);
  to.set_waiting(from.waiting);
  to.set_written(from.written);
  to.set_set_aside(from.set_aside);
}

void encode(const detail::NodeReport& from, detail::NodeMeter::Clock::time_point now, v1::NodeReport& to) {
  to.set_id(from.node.id);
  to.set_name(shortened(from.node.name));
  to.set_kind(from.node.kind);
  to.set_role(std::string(detail::word_of(from.node.role)));
  to.set_on_workers(from.on_workers);
  to.set_part_of(from.part_of);
  to.set_title(shortened(from.title));
  to.set_location(shortened(from.location));
  to.set_in_blocks(from.figures.in_blocks);
  if (from.rows != detail::RowCounts()) encode(from.rows, *to.mutable_rows());
  to.set_taken(from.figures.taken);
  to.set_emitted(from.figures.emitted);
  to.set_failed(from.figures.failed);
  to.set_busy_ns(from.figures.busy_ns);
  to.set_running_ns(from.figures.running_ns);
  to.set_shortest_ns(from.figures.shortest_ns);
  to.set_longest_ns(from.figures.longest_ns);
  if (from.figures.taken > 0)
    to.mutable_run_times()->Assign(from.figures.run_times.begin(), from.figures.run_times.end());
  for (const detail::NodeMeter::Error& error : from.figures.errors) {
    v1::NodeError& message = *to.add_errors();
    const auto age = std::chrono::duration_cast<std::chrono::milliseconds>(now - error.at).count();
    message.set_age_ms(static_cast<std::uint64_t>(std::max<std::int64_t>(age, 0)));
    message.set_type(shortened(error.type));
    message.set_text(shortened(error.text));
    if (error.origin.size() <= kLongestText) message.set_origin(error.origin);
  }
  to.set_elements(from.elements);
  to.set_held(from.held);
  to.set_ready(from.ready);
  to.set_has_failed(from.has_failed);
  to.set_slow_path(shortened(from.slow_path));
  if (from.lag) {
    to.mutable_lag()->set_amount(from.lag->amount);
    to.mutable_lag()->set_is_in_bytes(from.lag->is_in_bytes);
  }
  if (from.time) {
    v1::EventTimeReport& time = *to.mutable_event_time();
    time.set_watermark_ns(from.time->watermark);
    time.set_clock_ns(std::chrono::nanoseconds(std::chrono::system_clock::now().time_since_epoch()).count());
    time.set_open(from.time->open);
    time.set_ahead_ns(from.time->ahead_ns);
    time.set_late(from.time->late);
    time.set_dropped(from.time->dropped);
    time.set_awaits_backlog(from.time->awaits_backlog);
    time.set_partition(shortened(from.time->partition));
  }
  if (from.in_flight.limit == 0) return;
  v1::InFlightReport& in_flight = *to.mutable_in_flight();
  in_flight.set_used(from.in_flight.used);
  in_flight.set_limit(from.in_flight.limit);
  in_flight.set_finished(from.in_flight.finished);
  in_flight.set_blocked_ns(from.in_flight.blocked_ns);
  in_flight.set_oldest_ns(from.in_flight.oldest_ns);
}

void encode(const detail::CopiesReport& from, detail::NodeMeter::Clock::time_point now, v1::CopiesReport& to) {
  const auto age_ns = [now](detail::NodeMeter::Clock::time_point then) {
    return static_cast<std::uint64_t>(std::max<std::int64_t>(std::chrono::nanoseconds(now - then).count(), 1));
  };
  to.set_name(shortened(from.name));
  to.set_own(from.own);
  to.set_age_ns(age_ns(from.read));
  to.set_split_keys(shortened(from.split_keys));
  if (const auto& mail = from.mail) {
    to.mutable_mail()->set_incoming_bytes(mail->incoming_bytes);
    to.mutable_mail()->set_outgoing_bytes(mail->outgoing_bytes);
    if (mail->awaited_shard) to.mutable_mail()->set_awaited(1 + *mail->awaited_shard);
  }
  for (const std::string& standby : from.standbys) to.add_standbys(shortened(standby));
  for (const detail::CopiesReport::Shard& shard : from.shards) {
    v1::CopiesReport::Shard& message = *to.add_shards();
    message.set_holder(shortened(shard.holder));
    message.set_previous(shortened(shard.previous));
    if (shard.takeover) message.set_takeover_age_ns(age_ns(*shard.takeover));
  }
}

void encode(const detail::SnapshotReport& from, detail::NodeMeter::Clock::time_point now, v1::SnapshotReport& to) {
  to.set_saved(from.saved);
  to.set_failed(from.failed);
  to.set_age_ns(from.age_ns);
  to.set_duration_ns(from.duration_ns);
  to.set_bytes(from.bytes);
  to.set_file_bytes(from.file_bytes);
  to.set_problem(shortened(from.problem));
  if (from.copies) encode(*from.copies, now, *to.mutable_copies());
  for (const detail::SnapshotReport::Recent& snapshot : from.recent) {
    v1::SnapshotReport::Recent& message = *to.add_recent();
    message.set_age_ns(static_cast<std::uint64_t>(std::chrono::nanoseconds(now - snapshot.began).count()));
    message.set_duration_ns(snapshot.duration_ns);
    message.set_bytes(snapshot.bytes);
    message.set_problem(shortened(snapshot.problem));
  }
}

v1::StreamReport encode(const detail::GraphReport& from) {
  const auto now = detail::NodeMeter::Clock::now();
  v1::StreamReport to;
  to.set_id(from.nodes.front().node.id);
  to.set_name(shortened(from.name));
  to.set_left_out(from.left_out);
  encode(from.rows_of_removed_nodes, *to.mutable_removed_rows());
  to.set_has_partial_rows(from.has_partial_rows);
  if (from.snapshot) encode(*from.snapshot, now, *to.mutable_snapshot());
  for (const detail::NodeReport& node : from.nodes) encode(node, now, *to.add_nodes());
  for (const detail::Description::Edge& edge : from.edges) {
    v1::StreamReport::Edge& message = *to.add_edges();
    message.set_from(edge.from);
    message.set_to(edge.to);
    message.set_order(edge.order);
    message.set_input(edge.input);
    message.set_errors(edge.errors);
  }
  return to;
}

bool has_errors(const v1::StreamReport& report) {
  return std::ranges::any_of(report.nodes(), [](const v1::NodeReport& node) { return node.failed() > 0; });
}

void limit_elements(v1::StreamReports& reports, std::size_t room) {
  for (v1::StreamReport& stream : *reports.mutable_streams()) {
    for (v1::NodeReport& node : *stream.mutable_nodes()) {
      if (node.elements().size() > room) node.clear_elements();
      room -= node.elements().size();
    }
  }
}

// Removes graphs that were destroyed, and duplicates, because several scatters can belong to one graph.
void keep_distinct(std::vector<detail::Shared<detail::Graph>>& graphs) {
  std::set<std::uint64_t> seen{0};
  std::erase_if(graphs, [&](const auto& graph) { return !seen.insert(detail::id_of(*graph)).second; });
}

// For the exit of the process. A client may exist then: after exit(), or if another thread holds its last reference.
struct OpenReports {
  detail::Mutex mutex;  // also held during the last delivery, so that the exit waits for it
  std::set<StreamReports*> all PENSTOCK_GUARDED_BY(mutex);
};

OpenReports& open_reports() {
  static auto* const open = new OpenReports;
  return *open;
}

// A thread that serves a connection must not wait for an answer.
bool can_deliver() { return !proto_link::CallbackThread::here() && !detail::cluster_stayed_in_parent(); }

}  // namespace

void StreamReports::watch(const detail::Shared<detail::Graph>& graph) {
  if (!detail::cluster_stayed_in_parent() && !is_open_.exchange(true)) {
    [[maybe_unused]] static const int registered = std::atexit(deliver_all_ends);
    const detail::MutexLock lock(open_reports().mutex);
    open_reports().all.insert(this);
  }
  const detail::MutexLock lock(mutex_);
  graphs_.push_back(graph);
  if (graphs_.size() <= kMostWatchedAtOnce) detail::watch(*graph, ended_);
  if (shows_elements_) detail::show_elements(*graph);
}

void StreamReports::connected(const std::string& address, const v1::Welcome& welcome) {
  const detail::MutexLock lock(mutex_);
  shows_many_ = proto_features::has(welcome, proto_features::kManyStreams);
  upgrade_ = shows_many_ ? "" : proto_features::needs_upgrade(address, proto_features::kManyStreams);
  shows_ends_ = proto_features::has(welcome, proto_features::kStreamEnds);
  is_connected_ = true;
  had_streams_ = is_open_;  // the scheduler regards them as lost until the next reports, even if they have ended
}

void StreamReports::disconnected() {
  const detail::MutexLock lock(mutex_);
  is_connected_ = false;
}

void StreamReports::renew() {
  constexpr std::size_t kFewStreams = 200;  // without the feature kManyStreams
  std::vector<detail::Shared<detail::Graph>> graphs;
  std::size_t shown = 0;
  std::string upgrade;
  {
    const detail::MutexLock lock(mutex_);
    if (graphs_.empty() && !had_streams_) return;
    keep_distinct(graphs_);
    graphs = graphs_;
    had_streams_ = !graphs.empty();
    shown = std::min(graphs.size(), shows_many_ ? kMostStreams : kFewStreams);
    if (shown < graphs.size()) upgrade = std::exchange(upgrade_, "");
  }
  if (!upgrade.empty()) log().warn("{}", upgrade);
  v1::StreamReports reports;
  for (std::size_t i = 0; i < shown; ++i) {
    const detail::GraphReport report = detail::report(*graphs[i]);
    if (report.nodes.empty() || report.is_standby) continue;
    v1::StreamReport& stream = *reports.add_streams() = encode(report);
    stream.set_reporter(reporter_);
  }
  reports.set_left_out(graphs.size() - shown);
  const detail::MutexLock lock(mutex_);
  replace(std::move(reports), {});
}

// It takes the ends after the other reports were made. So no stream is missing from both, and none comes after its end.
bool StreamReports::replace(v1::StreamReports reports, std::vector<detail::GraphReport> ended) {
  if (is_over_) return false;
  {
    const detail::MutexLock shape_lock(detail::shape_mutex());
    std::ranges::move(std::exchange(ended_->reports, {}), std::back_inserter(ended));
  }
  std::size_t unsent = 0;
  for (v1::StreamReport& stream : *reports_.mutable_streams()) {
    if (stream.has_ended() && ++unsent <= kMostStreams) *reports.add_streams() = std::move(stream);
  }
  for (const detail::GraphReport& report : ended) {
    v1::StreamReport stream = encode(report);
    stream.set_reporter(reporter_);
    stream.set_has_ended(true);
    stream.set_failure(shortened(report.failure));
    if (!shows_ends_ && !has_errors(stream)) continue;
    *reports.add_streams() = std::move(stream);
    had_streams_ = true;  // an older scheduler shows the stream until the next reports
  }
  reports.set_reporter(reporter_);
  // A Dashboard or another client may have asked for the elements of the same graph.
  limit_elements(reports, shows_elements_ ? kMostElementBytes : 0);
  reports_ = std::move(reports);
  ready_ = true;
  return std::ranges::any_of(reports_.streams(), has_errors);
}

void StreamReports::add_to(v1::ClientBatch& batch) {
  if (!ready_.load(std::memory_order_relaxed)) return;
  const detail::MutexLock lock(mutex_);
  if (ready_.exchange(false)) *batch.mutable_streams() = std::exchange(reports_, {});
}

proto_profile::Subject StreamReports::subject_of(std::uint64_t stream) {
  const detail::MutexLock lock(mutex_);
  for (const auto& graph : graphs_) {
    if (detail::id_of(*graph) == stream) return proto_profile::Subject::of(*graph);
  }
  return {.has_other_threads = false};
}

void StreamReports::close() {
  if (!is_open_ || !can_deliver()) return;
  const detail::MutexLock lock(open_reports().mutex);
  if (open_reports().all.erase(this) == 0) return;
  is_open_ = false;
  deliver_ends();
}

void StreamReports::deliver_all_ends() {
  if (!can_deliver()) return;
  const detail::MutexLock lock(open_reports().mutex);
  for (StreamReports* each : std::exchange(open_reports().all, {})) each->deliver_ends();
}

void StreamReports::deliver_ends() {
  // A report may hold the last reference to a client, whose destructor would wait for the caller's lock.
  const proto_link::CallbackThread destroys_no_client;
  std::vector<detail::Shared<detail::Graph>> graphs;
  {
    const detail::MutexLock lock(mutex_);
    keep_distinct(graphs_);
    graphs = graphs_;
  }
  std::vector<detail::GraphReport> ended;
  for (std::size_t i = 0; i < std::min(graphs.size(), kMostStreams); ++i) {
    if (detail::GraphReport report = detail::report(*graphs[i]); !report.nodes.empty() && !report.is_standby)
      ended.push_back(std::move(report));
  }
  {
    const detail::MutexLock lock(mutex_);
    // Only errors are worth waiting for a scheduler that is away.
    const bool is_wanted = replace({}, std::move(ended)) || (is_connected_ && shows_ends_);
    is_over_ = true;
    if (!is_wanted) return;
  }
  deliver_();
}

}  // namespace penstock::client
