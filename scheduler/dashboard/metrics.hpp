// The snapshot in Prometheus' text format 0.0.4, for /metrics.
//
//   penstock_tasks{state="waiting|prefetched|running"}            now; the states do not overlap
//   penstock_tasks_total{state="done|failed|cancelled|input_lost"}  finished since the start
//   penstock_task_latency_seconds, penstock_task_run_seconds      histograms since the start
//   penstock_workers, penstock_worker_threads, penstock_clients   now
//   penstock_workers_wanted                                       for the present load
//   penstock_stuck_tasks                   now; tasks that have run for much longer than usual
//   penstock_worker_memory_bytes{worker}, penstock_worker_cpu_cores{worker}
//   penstock_streams_lost, penstock_stream_lost{client,stream}, penstock_stream_failed{client,stream}   that need attention
//   penstock_streams_ended_total{state="finished|failed|lost|ended"}
//   penstock_source_lag_messages{client,stream,node}, penstock_source_lag_bytes{client,stream,node}
//   penstock_shards_vacant{name}, penstock_standbys{name}         of streams with a state in PostgreSQL
//   penstock_certificate_expiry_seconds{name,role}, penstock_certificates_expiring   with an access folder
//   penstock_dropped_messages_total{kind="outcome|submit|other"}, penstock_http_..., and a few more
#pragma once

#include <string>

#include "scheduler/dashboard/http_counters.hpp"
#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

// Workers with the same name get the label "name#id". Bytes that are not UTF-8 become U+FFFD.
std::string metrics_text(const Snapshot& snapshot, const HttpCounters& http);

// The Content-Type of this text.
inline constexpr char kMetricsContentType[] = "text/plain; version=0.0.4; charset=utf-8";

}  // namespace penstock::scheduler
