// Like runtime.cpp, for the sources that need gRPC.
#include "client/blocks/route.cpp"
#include "client/cell.cpp"
#include "client/client.cpp"
#include "client/driver.cpp"
#include "client/driver_tasks.cpp"
#include "client/fetcher.cpp"
#include "client/local/dashboard.cpp"
#include "client/local/local_cluster.cpp"
#include "client/own_program.cpp"
#include "client/plans.cpp"
#include "client/published.cpp"
#include "client/streams/ordered_queue.cpp"
#include "client/streams/remote_batches.cpp"
#include "client/streams/remote_nodes.cpp"
#include "client/streams/remote_stream.cpp"
#include "client/streams/room.cpp"
#include "client/streams/scatter_gate.cpp"
#include "client/streams/stream_reports.cpp"
#include "proto/access/credentials.cpp"
#include "proto/access/gate.cpp"
#include "proto/link/guarded_server.cpp"
#include "proto/values/shared_bytes.cpp"
#include "proto/values/value_reader.cpp"
#include "scheduler/access/dashboard_login.cpp"
#include "scheduler/access/keeper.cpp"
#include "scheduler/driver.cpp"
#include "scheduler/program_store.cpp"
#include "worker/driver.cpp"
#include "worker/driver_status.cpp"
#include "worker/driver_timeouts.cpp"
#include "worker/executor.cpp"
#include "worker/link.cpp"
#include "worker/stop_requests.cpp"
#include "worker/supervisor/program_host.cpp"
#include "worker/supervisor/supervisor.cpp"
#include "worker/task_threads.cpp"
#include "worker/values/value_store.cpp"
#include "worker/worker.cpp"

// The analysis checks only the templates that are instantiated.
#include "penstock/as_completed.hpp"
#include "penstock/broadcast.hpp"
#include "penstock/queue.hpp"
#include "penstock/stream.hpp"
#include "runtime/connectors/kafka/tracked_offsets.hpp"

namespace penstock {

template class AsCompleted<int>;
template class Broadcast<int>;
template class Queue<int>;
template std::size_t wait_first(const std::vector<Future<int>>&);
void use(kafka::TrackedOffsets& offsets) {
  offsets.with([](kafka::OffsetTracker&) {});
}
std::vector<int> values_of(const Stream<int>& stream) { return stream.sink_to_vector().values(); }

}  // namespace penstock
