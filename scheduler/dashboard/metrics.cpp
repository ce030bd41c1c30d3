#include "scheduler/dashboard/metrics.hpp"

#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstddef>
#include <initializer_list>
#include <map>
#include <set>
#include <sstream>
#include <utility>
#include <vector>

#include "penstock/detail/utf8.hpp"
#include "scheduler/dashboard/copies.hpp"
#include "scheduler/dashboard/ended_json.hpp"
#include "scheduler/monitor/diagnosis.hpp"

namespace penstock::scheduler {
namespace {

using prometheus::ClientMetric;
using prometheus::MetricFamily;
using prometheus::MetricType;

struct Labelled {
  std::string label;
  double value;
};

MetricFamily family(std::string name, MetricType type, std::string help) {
  return {std::move(name), std::move(help), type, {}};
}

ClientMetric metric(MetricType type, double value) {
  ClientMetric out;
  (type == MetricType::Counter ? out.counter.value : out.gauge.value) = value;
  return out;
}

MetricFamily single(std::string name, MetricType type, std::string help, double value) {
  MetricFamily out = family(std::move(name), type, std::move(help));
  out.metric.push_back(metric(type, value));
  return out;
}

MetricFamily counter(std::string name, std::string help, std::uint64_t value) {
  return single(std::move(name), MetricType::Counter, std::move(help), static_cast<double>(value));
}

MetricFamily gauge(std::string name, std::string help, double value) {
  return single(std::move(name), MetricType::Gauge, std::move(help), value);
}

MetricFamily labelled(MetricFamily out, const std::string& label, const std::vector<Labelled>& values) {
  for (const Labelled& one : values) {
    out.metric.push_back(metric(out.type, one.value));
    out.metric.back().label.push_back({label, one.label});
  }
  return out;
}

// Prometheus counts cumulatively. Durations above all bounds go into the bucket "+Inf".
MetricFamily histogram(std::string name, std::string help, const HistogramSnapshot& source) {
  MetricFamily out = family(std::move(name), MetricType::Histogram, std::move(help));
  ClientMetric one;
  std::uint64_t below = 0;
  for (std::size_t i = 0; i < source.upper_seconds.size(); ++i) {
    if (i < source.counts.size()) below += source.counts[i];
    one.histogram.bucket.push_back({below, source.upper_seconds[i]});
  }
  if (source.counts.size() > source.upper_seconds.size()) below += source.counts.back();
  one.histogram.sample_count = below;
  one.histogram.sample_sum = source.sum_seconds;
  out.metric.push_back(std::move(one));
  return out;
}

// Workers can have the same name, but two series must not have the same labels.
std::vector<std::string> worker_labels(const std::vector<WorkerSnapshot>& workers) {
  std::vector<std::string> labels;
  std::map<std::string, int> uses;
  for (const WorkerSnapshot& worker : workers) {
    labels.push_back(detail::valid_utf8(worker.name));
    ++uses[labels.back()];
  }
  for (std::size_t i = 0; i < workers.size(); ++i) {
    if (uses[labels[i]] == 1) continue;
    labels[i] += "#" + std::to_string(static_cast<std::uint64_t>(workers[i].id));
  }
  return labels;
}

void add_tasks(const Snapshot& snapshot, std::vector<MetricFamily>& out) {
  const Counters& counters = snapshot.counters;
  const std::uint64_t prefetched = snapshot.assigned > snapshot.running ? snapshot.assigned - snapshot.running : 0;
  out.push_back(labelled(family("penstock_tasks", MetricType::Gauge, "Unfinished tasks by state."), "state",
                         {{"waiting", static_cast<double>(snapshot.waiting)},
                          {"prefetched", static_cast<double>(prefetched)},
                          {"running", static_cast<double>(snapshot.running)}}));
  out.push_back(
      labelled(family("penstock_tasks_total", MetricType::Counter,
                      "Finished tasks by result. Tasks with input_lost run again, because a stored or broadcast "
                      "value was missing on their worker."),
               "state",
               {{"done", static_cast<double>(counters.done)},
                {"failed", static_cast<double>(counters.failed)},
                {"cancelled", static_cast<double>(counters.cancelled)},
                {"input_lost", static_cast<double>(counters.input_lost)}}));
  out.push_back(counter("penstock_tasks_submitted_total", "Tasks that clients have submitted.", counters.submitted));
  out.push_back(counter("penstock_dispatches_total", "Tasks that were sent to workers, including tasks that run again.",
                        counters.dispatched));
  out.push_back(counter("penstock_redispatches_total", "Tasks that were sent again because their worker was lost.",
                        counters.redispatched));
  out.push_back(histogram("penstock_task_latency_seconds", "Time from the submission of a task to its result.",
                          snapshot.latency));
  out.push_back(histogram("penstock_task_run_seconds", "Run time of the functions of tasks.", snapshot.run_time));
}

void add_stages(const Snapshot& snapshot, std::vector<MetricFamily>& out) {
  if (snapshot.stages.empty()) return;
  std::map<std::string, StageSnapshot> by_label;  // names may become equal when invalid UTF-8 is replaced
  for (const StageSnapshot& stage : snapshot.stages) {
    StageSnapshot& all = by_label[detail::valid_utf8(stage.name)];
    all.calls += stage.calls;
    all.failed += stage.failed;
    all.time += stage.time;
  }
  std::vector<Labelled> calls, failed, seconds;
  for (const auto& [label, stage] : by_label) {
    calls.push_back({label, static_cast<double>(stage.calls)});
    failed.push_back({label, static_cast<double>(stage.failed)});
    seconds.push_back({label, std::chrono::duration<double>(stage.time).count()});
  }
  out.push_back(
      labelled(family("penstock_stage_calls_total", MetricType::Counter, "Elements processed by each stage of tasks."),
               "stage", calls));
  out.push_back(labelled(
      family("penstock_stage_failures_total", MetricType::Counter, "Elements that failed in each stage of tasks."),
      "stage", failed));
  out.push_back(
      labelled(family("penstock_stage_seconds_total", MetricType::Counter, "Total run time of each stage of tasks."),
               "stage", seconds));
}

void add_peers(const Snapshot& snapshot, std::vector<MetricFamily>& out) {
  double threads = 0;
  std::vector<Labelled> memory;
  std::vector<Labelled> cpu;
  const std::vector<std::string> labels = worker_labels(snapshot.workers);
  for (std::size_t i = 0; i < labels.size(); ++i) {
    const WorkerSnapshot& worker = snapshot.workers[i];
    threads += worker.threads;
    memory.push_back({labels[i], static_cast<double>(worker.memory)});
    cpu.push_back({labels[i], worker.cpu});
  }
  std::ptrdiff_t stuck = 0;
  double abandoned = 0;
  double broken = 0;
  for (const WorkerSnapshot& worker : snapshot.workers) {
    abandoned += static_cast<double>(worker.abandoned);
    broken += worker.broken.empty() ? 0 : 1;
    stuck += std::count_if(worker.running.begin(), worker.running.end(),
                           [&](const RunningSnapshot& task) { return is_stuck(task, snapshot.at); });
  }
  out.push_back(
      gauge("penstock_stuck_tasks", "Running tasks that take much longer than usual.", static_cast<double>(stuck)));
  out.push_back(gauge("penstock_abandoned_tasks", "Running tasks that nothing needs any more.", abandoned));
  out.push_back(gauge("penstock_broken_workers", "Workers that fail tasks which succeed elsewhere.", broken));
  out.push_back(gauge("penstock_workers", "Connected workers.", static_cast<double>(snapshot.workers.size())));
  out.push_back(gauge("penstock_workers_wanted", "Workers that the present load needs.",
                      static_cast<double>(snapshot.workers_wanted)));
  out.push_back(gauge("penstock_worker_threads", "Threads of all connected workers.", threads));
  out.push_back(gauge("penstock_clients", "Connected clients.", static_cast<double>(snapshot.clients.size())));
  if (!labels.empty()) {
    out.push_back(
        labelled(family("penstock_worker_memory_bytes", MetricType::Gauge, "Resident memory of a worker process."),
                 "worker", memory));
    out.push_back(
        labelled(family("penstock_worker_cpu_cores", MetricType::Gauge, "CPU cores that a worker process uses."),
                 "worker", cpu));
  }
  const Counters& counters = snapshot.counters;
  out.push_back(counter("penstock_workers_lost_total", "Worker processes that crashed or lost their connection.",
                        counters.workers_lost));
  out.push_back(
      counter("penstock_clients_lost_total", "Clients that left with unfinished tasks.", counters.clients_lost));
  out.push_back(
      counter("penstock_refused_peers_total", "Clients and workers that were refused.", counters.refused_peers));
  out.push_back(
      counter("penstock_dropped_connections_total",
              "Dropped connections to the cluster port: wrong protocol, token or certificate, or a slow peer.",
              counters.dropped_connections));
  out.push_back(labelled(family("penstock_dropped_messages_total", MetricType::Counter,
                                "Ignored messages of clients and workers that were outdated or unknown."),
                         "kind",
                         {{"outcome", static_cast<double>(counters.dropped_outcomes)},
                          {"submit", static_cast<double>(counters.dropped_submits)},
                          {"other", static_cast<double>(counters.dropped_other)}}));
}

// Two series must not have the same labels, so nodes and streams with equal names get a number.
class UniqueNames {
 public:
  std::string operator()(const std::string& name) {
    const std::string label = detail::valid_utf8(name);
    std::string unique = label;
    int& last = numbers_.emplace(label, 1).first->second;
    while (!used_.insert(unique).second) unique = label + "#" + std::to_string(++last);  // such a name can exist, too
    return unique;
  }

 private:
  std::set<std::string> used_;
  std::map<std::string, int> numbers_;
};

// Bucket i of `run_times` has the runs below 2^i ns. Prometheus gets every second one from 1 us to 34 s.
ClientMetric run_histogram(const std::vector<std::uint64_t>& run_times, double seconds) {
  constexpr std::size_t kFirst = 10, kLast = 35;
  ClientMetric out;
  std::uint64_t below = 0;
  for (std::size_t i = 0; i < run_times.size(); ++i) {
    below += run_times[i];
    if (i >= kFirst && i <= kLast && (i - kFirst) % 2 == 0) {
      out.histogram.bucket.push_back({below, std::ldexp(1e-9, static_cast<int>(i))});
    }
  }
  out.histogram.sample_count = below;
  out.histogram.sample_sum = seconds;
  return out;
}

void add_streams(const Snapshot& snapshot, std::vector<MetricFamily>& out) {
  out.push_back(gauge("penstock_streams", "Streams of all connected clients.",
                      static_cast<double>(snapshot.streams.size() + snapshot.streams_left_out)));
  if (snapshot.streams.empty()) return;
  MetricFamily in = family("penstock_stream_elements_total", MetricType::Counter, "Elements that entered a stream.");
  MetricFamily done = family("penstock_stream_done_total", MetricType::Counter,
                             "Elements that entered a stream and no longer wait in it.");
  MetricFamily failed = family("penstock_stream_errors_total", MetricType::Counter, "Elements that failed.");
  MetricFamily in_flight =
      family("penstock_stream_in_flight", MetricType::Gauge, "Elements between scatter() and gather().");
  MetricFamily oldest =
      family("penstock_stream_oldest_seconds", MetricType::Gauge, "Age of the oldest element in flight.");
  MetricFamily held_up = family("penstock_stream_held_up", MetricType::Gauge,
                                "1 if something holds the stream up. The label says what, as the dashboard does.");
  MetricFamily unhealthy = family("penstock_stream_unhealthy", MetricType::Gauge,
                                  "1 if the stream loses many elements, or its watermark is far ahead of the clock.");
  MetricFamily busy = family("penstock_node_busy_threads", MetricType::Gauge, "Threads that a node keeps busy.");
  MetricFamily run = family("penstock_node_run_seconds", MetricType::Histogram, "Run time of a node for one element.");
  MetricFamily watermark =
      family("penstock_stream_watermark_seconds", MetricType::Gauge, "The smallest watermark, since 1970.");
  MetricFamily behind = family("penstock_stream_watermark_behind_seconds", MetricType::Gauge,
                               "How far the watermark is behind the clock.");
  MetricFamily open = family("penstock_stream_open_windows", MetricType::Gauge, "Open windows in event time.");
  MetricFamily late = family("penstock_stream_late_total", MetricType::Counter, "Elements that came too late.");
  MetricFamily dropped =
      family("penstock_stream_dropped_total", MetricType::Counter, "Late elements that were dropped.");
  MetricFamily saved = family("penstock_stream_snapshots_total", MetricType::Counter, "Snapshots that were saved.");
  MetricFamily unsaved =
      family("penstock_stream_snapshot_failures_total", MetricType::Counter, "Snapshots that could not be saved.");
  MetricFamily age =
      family("penstock_stream_snapshot_age_seconds", MetricType::Gauge, "Time since the last saved snapshot began.");
  MetricFamily duration =
      family("penstock_stream_snapshot_duration_seconds", MetricType::Gauge, "How long the last saved snapshot took.");
  MetricFamily bytes =
      family("penstock_stream_snapshot_bytes", MetricType::Gauge, "Changed state that the last snapshot wrote.");
  MetricFamily file_bytes = family("penstock_stream_state_file_bytes", MetricType::Gauge, "Size of the state file.");
  MetricFamily stuck = family("penstock_stream_snapshot_stuck", MetricType::Gauge, "1 if snapshots are stuck or fail.");
  MetricFamily lag_messages =
      family("penstock_source_lag_messages", MetricType::Gauge, "Messages that a source has not read yet.");
  MetricFamily lag_bytes =
      family("penstock_source_lag_bytes", MetricType::Gauge, "Bytes that a source has not read yet.");
  MetricFamily rows =
      family("penstock_stream_rows", MetricType::Gauge, "Rows of a stream by their fate, also of earlier runs.");
  std::map<std::string, UniqueNames> streams;
  for (const StreamSnapshot& stream : snapshot.streams) {
    const std::string client = detail::valid_utf8(stream.client_name);
    const std::vector<ClientMetric::Label> labels = {{"client", client}, {"stream", streams[client](stream.name)}};
    const auto add = [&](MetricFamily& to, double value) {
      to.metric.push_back(metric(to.type, value));
      to.metric.back().label = labels;
    };
    add(in, static_cast<double>(stream.total_in));
    add(done, static_cast<double>(stream.total_done));
    add(failed, static_cast<double>(stream.failed));
    add(in_flight, static_cast<double>(stream.in_flight.used));
    add(oldest, std::chrono::duration<double>(stream.oldest).count());
    add(held_up, stream.verdict.is_held_up() ? 1 : 0);
    held_up.metric.back().label.push_back({"verdict", detail::valid_utf8(stream.verdict.words)});
    add(unhealthy, stream.verdict.is_unhealthy() ? 1 : 0);
    for (const detail::RowFate& fate : detail::kRowFates) {
      add(rows, static_cast<double>(count_of(stream.rows.all, fate)));
      rows.metric.back().label.push_back({"fate", fate.name});
    }
    if (const auto& time = stream.event_time) {
      if (time->is_running()) add(watermark, time->watermark_seconds());
      if (time->is_running() && !time->awaits_backlog) add(behind, time->seconds_behind());
      add(open, static_cast<double>(time->open));
      add(late, static_cast<double>(time->late));
      add(dropped, static_cast<double>(time->dropped));
    }
    if (const auto& saving = stream.saving) {
      add(saved, static_cast<double>(saving->saved));
      add(unsaved, static_cast<double>(saving->failed));
      add(age, std::chrono::duration<double>(snapshot.at - saving->began).count());
      add(duration, std::chrono::duration<double>(duration_of(saving->duration_ns)).count());
      add(bytes, static_cast<double>(saving->bytes));
      add(file_bytes, static_cast<double>(saving->file_bytes));
      add(stuck, saving->problem.empty() ? 0 : 1);
    }
    UniqueNames nodes;
    for (const StreamNode& node : stream.nodes) {
      const ClientMetric::Label label{"node", nodes(node.name)};
      add(busy, node.busy);
      busy.metric.back().label.push_back(label);
      if (const auto lag = std::ranges::find(stream.lags, node.id, &SourceLag::node); lag != stream.lags.end()) {
        MetricFamily& lags = lag->is_in_bytes ? lag_bytes : lag_messages;
        add(lags, static_cast<double>(lag->amount));
        lags.metric.back().label.push_back(label);
      }
      if (node.figures.run_times.empty()) continue;
      run.metric.push_back(run_histogram(node.figures.run_times, std::chrono::duration<double>(node.run_time).count()));
      run.metric.back().label = labels;
      run.metric.back().label.push_back(label);
    }
  }
  for (MetricFamily* all : {&in,    &done, &failed, &in_flight,    &oldest,    &held_up,   &watermark, &behind,
                            &open,  &late, &saved,  &unsaved,      &age,       &duration,  &bytes,     &file_bytes,
                            &stuck, &busy, &run,    &lag_messages, &lag_bytes, &unhealthy, &dropped,   &rows}) {
    if (!all->metric.empty()) out.push_back(std::move(*all));
  }
}

void add_copies(const Snapshot& snapshot, std::vector<MetricFamily>& out) {
  MetricFamily vacant =
      family("penstock_shards_vacant", MetricType::Gauge, "Shards of a stream that no instance runs.");
  MetricFamily standbys = family("penstock_standbys", MetricType::Gauge, "Instances that wait to take over a stream.");
  UniqueNames names;
  for (const CopyGroup& group : copy_groups(snapshot)) {
    vacant.metric.push_back(metric(vacant.type, static_cast<double>(group.vacant_shards())));
    standbys.metric.push_back(metric(standbys.type, static_cast<double>(group.view->standbys.size())));
    const ClientMetric::Label label{"name", names(group.view->name)};
    vacant.metric.back().label = standbys.metric.back().label = {label};
  }
  if (!vacant.metric.empty()) out.insert(out.end(), {vacant, standbys});
}

void add_ended_streams(const Snapshot& snapshot, std::vector<MetricFamily>& out) {
  std::vector<Labelled> totals;
  for (std::size_t how = 0; how < snapshot.ended_total.size(); ++how) {
    totals.push_back({name_of(static_cast<EndedStream::How>(how)), static_cast<double>(snapshot.ended_total[how])});
  }
  out.push_back(
      labelled(family("penstock_streams_ended_total", MetricType::Counter, "Streams that have ended, by how."), "state",
               totals));
  const std::string until = " The series ends when the stream is back, dismissed or a day old.";
  MetricFamily lost =
      family("penstock_stream_lost", MetricType::Gauge, "1 for a stream whose program has vanished." + until);
  MetricFamily failed =
      family("penstock_stream_failed", MetricType::Gauge, "1 for a stream that ended with an error." + until);
  MetricFamily incomplete = family("penstock_stream_incomplete", MetricType::Gauge,
                                   "1 for a stream that finished, but lost many elements." + until);
  std::map<std::string, UniqueNames> streams;
  // The oldest first, so that a further one does not change the labels of the others.
  for (auto ended = snapshot.ended.rbegin(); ended != snapshot.ended.rend(); ++ended) {
    if (!ended->needs_attention(snapshot.at)) continue;
    const std::string client = detail::valid_utf8(ended->last->client_name);
    MetricFamily& to = ended->how == EndedStream::How::kLost ? lost : ended->has_died() ? failed : incomplete;
    to.metric.push_back(metric(MetricType::Gauge, 1));
    to.metric.back().label = {{"client", client}, {"stream", streams[client](ended->last->name)}};
  }
  out.push_back(gauge("penstock_streams_lost", "Lost streams that are not back, dismissed or a day old.",
                      static_cast<double>(lost.metric.size())));
  for (MetricFamily* all : {&lost, &failed, &incomplete}) {
    if (!all->metric.empty()) out.push_back(std::move(*all));
  }
}

void add_http(const HttpCounters& http, std::vector<MetricFamily>& out) {
  const std::uint64_t errors = http.client_errors + http.server_errors;
  const std::uint64_t fine = http.requests > errors ? http.requests - errors : 0;
  out.push_back(labelled(family("penstock_http_requests_total", MetricType::Counter,
                                "Requests that the dashboard answered, by class of the status code."),
                         "class",
                         {{"ok", static_cast<double>(fine)},
                          {"client_error", static_cast<double>(http.client_errors)},
                          {"server_error", static_cast<double>(http.server_errors)}}));
  out.push_back(counter("penstock_http_dropped_requests_total",
                        "Requests that were dropped, because they were invalid, too large, too slow or incomplete.",
                        http.dropped_requests));
  out.push_back(counter("penstock_http_refused_connections_total",
                        "Connections that were closed, because too many were open.", http.refused_connections));
  out.push_back(gauge("penstock_http_connections", "Open connections to the dashboard.",
                      static_cast<double>(http.open_connections)));
}

void add_certificates(const Snapshot& snapshot, std::vector<MetricFamily>& out) {
  if (snapshot.certificates.empty()) return;
  MetricFamily left = family("penstock_certificate_expiry_seconds", MetricType::Gauge,
                             "Time until a certificate in the access folder or of a connection expires.");
  double soon = 0;
  for (const CertificateSnapshot& certificate : snapshot.certificates) {
    left.metric.push_back(metric(MetricType::Gauge, certificate.seconds_left));
    left.metric.back().label = {{"name", certificate.name}, {"role", certificate.role}};
    soon += certificate.expires_soon ? 1 : 0;
  }
  out.push_back(std::move(left));
  out.push_back(gauge("penstock_certificates_expiring", "Certificates that must be renewed soon.", soon));
}

}  // namespace

std::string metrics_text(const Snapshot& snapshot, const HttpCounters& http) {
  std::vector<MetricFamily> families;
  families.push_back(gauge("penstock_uptime_seconds", "Time since the scheduler started.",
                           std::chrono::duration<double>(snapshot.at - snapshot.started).count()));
  add_tasks(snapshot, families);
  add_stages(snapshot, families);
  add_peers(snapshot, families);
  add_streams(snapshot, families);
  add_copies(snapshot, families);
  add_ended_streams(snapshot, families);
  add_http(http, families);
  add_certificates(snapshot, families);
  std::ostringstream out;
  prometheus::TextSerializer().Serialize(out, families);
  return out.str();
}

}  // namespace penstock::scheduler
