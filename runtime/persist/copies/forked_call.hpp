// Runs a function in a forked child, so that its changes to the memory of the program do not last. A standby uses this
// to test whether it could load the saved state (standby_check.hpp). A node can be loaded only once, so that test must
// not touch the real nodes.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <memory>
#include <string>

#include "absl/functional/function_ref.h"

namespace penstock::detail {

// A call that runs in a child process. The child logs nothing, has none of the program's connections, and can only read
// the program's open files. It ends with this object, or with the thread that has made it.
class ForkedCall {
 public:
  // Forks, and runs `work` in the child. Throws Unavailable if no child can be started.
  explicit ForkedCall(absl::FunctionRef<void()> work);
  ~ForkedCall();
  ForkedCall(const ForkedCall&) = delete;
  ForkedCall& operator=(const ForkedCall&) = delete;

  // Blocks until the child has ended, for at most 5 minutes or until `is_cancelled`. Returns why the function has not
  // succeeded, or an empty text.
  std::string problem(const std::atomic<bool>& is_cancelled);

 private:
  struct Verdict;

  // The verdict says whether the function has succeeded, or has its error. It is in memory that both processes share.
  std::shared_ptr<Verdict> verdict_;
  pid_t child_ = 0;
};

}  // namespace penstock::detail
