// The calls of run_on_all() that later processes repeat, as in the message RepeatedCall.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace penstock::scheduler {

struct RepeatedCall {
  // These processes get the call as a task. A name is removed when its process ends, so the successor repeats the call.
  std::set<std::string> processes = {};
  std::optional<std::string> call = {};  // It is missing until the client has decided it.
};

struct RepeatedCalls {
  std::vector<RepeatedCall> all;  // by their numbers
  std::size_t bytes = 0;
};

}  // namespace penstock::scheduler
