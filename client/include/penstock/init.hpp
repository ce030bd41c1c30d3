// penstock::init(): lets a program run as a worker. Call it at the beginning of main().
//
// Client::local() and penstock-worker --app start the program again as worker processes. In a worker process, init()
// runs tasks and never returns. In any other process it returns at once.
//
// In the first process of a container (process id 1), init() forks and returns in the child. The parent forwards
// signals, reaps processes that tasks leave behind, and exits with the child's exit status.
//
// A shared library whose program does not know Penstock, such as a Python module, does not call it.
//
// Thread safety: call it before the program starts threads. Further calls have no effect.
//
// Example:
//
//   int main() {
//     penstock::init();
//     auto client = penstock::Client::local();
//   }
#pragma once

namespace penstock {

// Runs tasks and never returns if this process was started as a worker. Returns at once otherwise.
void init();

}  // namespace penstock
