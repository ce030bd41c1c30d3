// The dashboard of a program without a cluster.
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <thread>
#include <utility>

#include "penstock/dashboard.hpp"
#include "penstock/detail/fork.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/error.hpp"
#include "proto/profile/recordings.hpp"
#include "runtime/monitor/element_samples.hpp"
#include "runtime/monitor/watch.hpp"
#include "scheduler/core/streams.hpp"
#include "scheduler/dashboard/profiles.hpp"
#include "scheduler/dashboard/server.hpp"

namespace penstock {
namespace {

constexpr std::chrono::seconds kPeriod{1};
constexpr scheduler::ClientId kThisProgram{1};

scheduler::TimePoint now() { return std::chrono::steady_clock::now(); }

scheduler::RowFates fates_of(const detail::RowCounts& from) {
  return scheduler::RowFates(
      {from.read, from.filtered, from.late, from.failed, from.aggregated, from.waiting, from.written, from.set_aside});
}

scheduler::StreamReport report_of(const detail::GraphReport& from) {
  scheduler::StreamReport to;
  to.id = 1;
  to.name = from.name;
  to.left_out = from.left_out;
  to.rows = {fates_of(from.rows_of_removed_nodes), from.has_partial_rows};
  if (const auto& last = from.snapshot) {
    to.saving = {.saved = last->saved,
                 .failed = last->failed,
                 .began = now() - scheduler::Duration{static_cast<std::int64_t>(last->age_ns)},
                 .duration = scheduler::Duration{static_cast<std::int64_t>(last->duration_ns)},
                 .bytes = last->bytes,
                 .file_bytes = last->file_bytes,
                 .problem = last->problem};
    if (const auto& copies = last->copies) {
      to.copies = {copies->name, copies->own, {}, copies->standbys, copies->split_keys};
      if (const auto& mail = copies->mail)
        to.copies->mail = {mail->incoming_bytes, mail->outgoing_bytes, mail->awaited_shard};
      for (const auto& each : copies->shards) to.copies->shards.push_back({each.holder, each.previous, each.takeover});
    }
    for (const auto& each : last->recent) {
      to.saving->recent.push_back(
          {each.began, scheduler::Duration{static_cast<std::int64_t>(each.duration_ns)}, each.bytes, each.problem});
    }
  }
  for (const detail::NodeReport& node : from.nodes) {
    scheduler::StreamReport::Node& made = to.nodes.emplace_back();
    made.shown.id = node.node.id;
    made.shown.name = node.node.name;
    made.shown.kind = node.node.kind;
    made.shown.part_of = node.part_of;
    made.shown.title = node.title;
    made.shown.location = node.location;
    made.shown.rows = fates_of(node.rows);
    made.in_blocks = node.figures.in_blocks;
    made.shown.role = detail::word_of(node.node.role);
    made.shown.failed = node.figures.failed;
    made.shown.has_failed = node.has_failed;
    made.shown.used = node.in_flight.used;
    if (node.lag) made.lag = {node.lag->amount, node.lag->is_in_bytes};
    made.shown.run_times.assign(node.figures.run_times.begin(), node.figures.run_times.end());
    for (const auto& error : node.figures.errors)
      made.shown.errors.push_back({error.at, error.type, error.text, error.origin});
    if (const auto& time = node.time) {
      const std::chrono::nanoseconds clock = std::chrono::system_clock::now().time_since_epoch();
      made.shown.event_time = {time->watermark, clock.count(),   time->open,
                               time->late,      time->partition, static_cast<double>(time->ahead_ns) / 1e9};
      made.shown.event_time->dropped = time->dropped;
      made.shown.event_time->awaits_backlog = time->awaits_backlog;
    }
    if (!node.elements.empty()) made.shown.elements = std::make_shared<const std::string>(node.elements);
    made.taken = node.figures.taken;
    made.emitted = node.figures.emitted;
    made.busy = scheduler::Duration{static_cast<std::int64_t>(node.figures.busy_ns)};
    made.running = scheduler::Duration{static_cast<std::int64_t>(node.figures.running_ns)};
    made.range = {scheduler::Duration{static_cast<std::int64_t>(node.figures.shortest_ns)},
                  scheduler::Duration{static_cast<std::int64_t>(node.figures.longest_ns)}};
  }
  for (const auto& edge : from.edges) to.edges.push_back({edge.from, edge.to, edge.order, edge.input, edge.errors});
  return to;
}

// Gives access to the graph of a handle.
class WholeGraph : public NodeHandle {
 public:
  WholeGraph(const NodeHandle& node, bool shows_elements) : NodeHandle(node), shows_elements_(shows_elements) {
    if (shows_elements) detail::show_elements(*hold_);
  }
  detail::GraphReport report() const {
    detail::GraphReport all = detail::report(*hold_);
    for (detail::NodeReport& each : all.nodes) {
      if (!shows_elements_) each.elements.clear();  // a client may have asked for them
    }
    return all;
  }
  proto_profile::Subject subject() const { return proto_profile::Subject::of(*hold_); }

 private:
  bool shows_elements_;
};

}  // namespace

class Dashboard::State {
 public:
  State(const NodeHandle& stream, DashboardOptions options) : graph_(stream, options.show_elements), started_(now()) {
    look();
    auto server = scheduler::Dashboard::start({.address = options.address,
                                               .port = options.port,
                                               .allowed_hosts = options.allowed_hosts,
                                               .allowed_hosts_option = "DashboardOptions::allowed_hosts",
                                               .profiles = &profiles_},
                                              [this] { return snapshot(); });
    if (!server.ok()) throw Error("Dashboard: " + std::string(server.status().message()));
    server_ = std::move(*server);
    thread_ = std::thread([this] { run(); });
  }
  ~State() {
    {
      const detail::MutexLock lock(mutex_);
      ended_ = true;
    }
    end_.notify_one();
    if (thread_.joinable()) thread_.join();
    server_.reset();
  }

  std::string url() const { return server_->url(); }
  bool stayed_in_parent() const { return detail::stayed_in_parent(maker_); }

 private:
  void run() {
    detail::UniqueLock lock(mutex_);
    while (!end_.wait_for(lock.native(), kPeriod, [this]() PENSTOCK_REQUIRES(mutex_) { return ended_; })) {
      lock.unlock();
      look();
      for (const auto& [number, part] : recordings_.take_finished()) profiles_.add(number, 0, part);
      lock.lock();
    }
  }

  void look() {
    std::vector<scheduler::StreamReport> reports;
    const detail::GraphReport report = graph_.report();
    reports.push_back(report_of(report));
    const detail::MutexLock lock(mutex_);
    is_ready_ = report.is_ready;
    streams_.report(
        kThisProgram, "this program", std::move(reports), now(), 0,
        [](std::uint64_t) { return scheduler::NodeTasks{}; }, [](const scheduler::StreamSnapshot&, bool) {});
  }

  void record(const scheduler::ProfileRequest& request) {
    profiles_.expect(request.number, 0, program_invocation_short_name, false);
    recordings_.start(request.number, std::chrono::ceil<std::chrono::milliseconds>(request.end - now()),
                      graph_.subject());
  }

  scheduler::Snapshot snapshot() {
    scheduler::Snapshot shown;
    shown.is_local = true;
    shown.started = started_;
    shown.at = now();
    const detail::MutexLock lock(mutex_);
    shown.is_ready = is_ready_;
    streams_.fill(shown);
    return shown;
  }

  const std::uint64_t maker_ = detail::this_thread_number();
  const WholeGraph graph_;
  const scheduler::TimePoint started_;
  detail::Mutex mutex_;
  std::condition_variable end_;
  bool ended_ PENSTOCK_GUARDED_BY(mutex_) = false;
  bool is_ready_ PENSTOCK_GUARDED_BY(mutex_) = false;
  scheduler::Streams streams_ PENSTOCK_GUARDED_BY(mutex_);
  proto_profile::Recordings recordings_;
  scheduler::Profiles profiles_{[this](const scheduler::ProfileRequest& request) { record(request); }};
  std::unique_ptr<scheduler::Dashboard> server_;
  std::thread thread_;
};

Dashboard::Dashboard(const NodeHandle& stream, DashboardOptions options)
    : state_(std::make_unique<State>(stream, std::move(options))) {}
Dashboard::~Dashboard() {
  // In a forked child, the destructor would wait for threads of the parent.
  if (state_->stayed_in_parent()) detail::never_free(state_.release());
}

std::string Dashboard::url() const { return state_->url(); }

}  // namespace penstock
