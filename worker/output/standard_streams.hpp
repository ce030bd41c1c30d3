// Lets the worker see which task prints what. All threads of a process share its descriptors 1 and 2, so a pipe cannot
// tell that, and tasks of different clients may run side by side.
#pragma once

namespace penstock::worker {

// From now on, std::cout, std::cerr, std::clog, stdout and stderr also pass their text to the TaskOutput of the calling
// thread. The text still reaches the descriptors. Call it once, before the process has further threads that print.
void watch_standard_streams();

// std::ios::sync_with_stdio(false) gives the C++ streams new buffers. This watches them again if a task has called it.
void keep_watching_standard_streams();

}  // namespace penstock::worker
