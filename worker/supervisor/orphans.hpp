// Reaps orphaned processes in containers.
#pragma once

namespace penstock::worker {

// Call it at the beginning of main(), before any thread starts. It does nothing unless this process has the process id
// 1.
//
// The first process of a container becomes the parent of all orphaned processes there. They stay as zombies until it
// reads their exit status. A normal program cannot do this, because it would also take the exit status of children that
// other code waits for. So this function forks. The child returns from the call and continues as the program. The
// parent reaps processes, forwards signals to the child, and exits with its exit code.
void leave_orphans_to_parent();

}  // namespace penstock::worker
