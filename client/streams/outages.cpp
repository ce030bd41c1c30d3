#include "client/streams/outages.hpp"

#include <utility>

#include "penstock/detail/graph/early_end.hpp"
#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "penstock/detail/tasks/registration.hpp"
#include "penstock/task_error.hpp"

namespace penstock::detail {

std::exception_ptr as_outage(const TaskError& error) {
  TaskErrorInfo info = error.info();
  info.outage = true;
  return make_task_error(std::move(info));
}

std::exception_ptr in_persisted_graph(std::exception_ptr error) {
  try {
    if (error) std::rethrow_exception(error);
  } catch (const TaskError& failed) {
    if (failed.type() == kOutOfMemory) return as_outage(failed);
  } catch (...) {
    return error;
  }
  return error;
}

bool OutageWatch::see(const NodeBase& node, const std::exception_ptr& error) {
  if (!error || has_seen_ || node.snapshotter() == nullptr) return false;
  // After an early end of the stream, the node's tasks are cancelled on purpose, so their errors do not count.
  if (const auto* const work = node.as_cancellable(); work != nullptr && work->is_unneeded()) return false;
  const std::exception_ptr judged = in_persisted_graph(error);
  if (!is_outage(judged)) return false;
  has_seen_ = true;
  node.snapshotter()->element_is_lost(judged);
  node.graph()->report(judged);
  return true;
}

}  // namespace penstock::detail
