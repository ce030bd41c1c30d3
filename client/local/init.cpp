#include "penstock/init.hpp"

#include "proto/globals/baseline.hpp"
#include "runtime/tasks/extension.hpp"
#include "worker/process.hpp"
#include "worker/supervisor/orphans.hpp"

namespace penstock {

void init() {
  if (!detail::note_init()) return;
  proto_globals::note_start_of_program();
  worker::leave_orphans_to_parent();
  if (worker::started_as_worker()) worker::run_worker_process();
}

}  // namespace penstock
