// Limits the threads that libraries such as OpenMP and BLAS start for a task. By default they start one for each CPU,
// and they do so for each task that runs at the same time.
#pragma once

#include <string>

#include "worker/supervisor/surroundings.hpp"
#include "worker/system/environment.hpp"

namespace penstock::worker {

// Returns the share of one task, if `workers` with `threads` each use the CPUs of this process. 0 threads mean one for
// each CPU. The result is at least 1.
unsigned cpus_of_a_task(unsigned workers, unsigned threads);

// Returns the variables that limit these libraries to `cpus`, except those that would override a setting of the user.
Variables library_thread_variables(const Surroundings& surroundings, unsigned cpus);

// Limits OpenMP on the calling thread, unless the user has set a number. It is for workers without a process of their
// own.
void limit_openmp_on_this_thread(unsigned cpus);

// Returns the host name and the number of usable CPUs. Processes with the same result probably share their CPUs.
std::string name_of_cpus();

}  // namespace penstock::worker
