#include "penstock/init.hpp"

#include "runtime/tasks/extension.hpp"
#include "worker/process.hpp"
#include "worker/supervisor/orphans.hpp"
#include "worker/supervisor/preload.hpp"

namespace penstock {
namespace {

// Takes the place of init() in an extension. See worker/supervisor/preload.hpp.
[[gnu::section(PENSTOCK_WORKER_SECTION)]] void run_worker_if_preloaded() {
  if (worker::started_as_worker() && worker::continue_preloaded_library(run_worker_if_preloaded)) {
    worker::run_worker_process();
  }
}

// With the attribute `constructor`, link-time optimisation could merge this initialiser with others, and its address would
// be missing from the library's list.
[[gnu::used, gnu::section(".init_array")]] void (*initialiser)() = run_worker_if_preloaded;

}  // namespace

void init() {
  if (!detail::note_init()) return;
  worker::leave_orphans_to_parent();
  if (worker::started_as_worker()) worker::run_worker_process();
}

}  // namespace penstock

// The linker takes this file out of the static library because of this name, also if nothing calls init().
extern "C" void penstock_extension_worker() {}
