// The worker sends the text that a task prints to that task's client, so it must know which task prints what. A pipe
// cannot tell that, because all threads share the descriptors 1 and 2, and tasks of different clients may run side by
// side. So this file hooks into the standard streams of C and C++, where the printing thread is still known.
#pragma once

namespace penstock::worker {

// From now on, std::cout, std::cerr, std::clog, stdout and stderr also pass their text to the TaskOutput of the calling
// thread. The text still reaches the descriptors. Call it once, before the process has further threads that print.
void watch_standard_streams();

// std::ios::sync_with_stdio(false) gives the C++ streams new buffers. This watches them again if a task has called it.
void keep_watching_standard_streams();

}  // namespace penstock::worker
