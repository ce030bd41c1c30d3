// Runs a function in a forked child, so that its changes to the memory of the program do not last.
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
  // Throws Unavailable if there can be no child.
  explicit ForkedCall(absl::FunctionRef<void()> work);
  ~ForkedCall();
  ForkedCall(const ForkedCall&) = delete;
  ForkedCall& operator=(const ForkedCall&) = delete;

  // Blocks until the child has ended. Returns why the function has not succeeded, or an empty text.
  std::string problem(const std::atomic<bool>& is_cancelled);

 private:
  struct Verdict;

  // Both processes see the verdict.
  std::shared_ptr<Verdict> verdict_;
  pid_t child_ = 0;
};

}  // namespace penstock::detail
