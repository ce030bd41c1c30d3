// Defines the result of profiling one process. A profile shows in which functions a stream spends its time. The
// stream's client and each of its workers sample their own stacks (recordings.hpp) and send a Part to the scheduler,
// which adds the parts up.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace penstock::proto_profile {

// One sample stands for this much time of one thread.
inline constexpr std::chrono::milliseconds kSamplePeriod{10};
// The default and the maximum duration of a profile.
inline constexpr std::chrono::seconds kUsualProfile{5};
inline constexpr std::chrono::seconds kLongestProfile{60};
// If a process has too many different stacks, the samples of the remaining ones are added up under this name.
inline constexpr const char* kOtherStacks = "[other stacks]";

// The sampled stacks of one process, and the reason if some are missing, as in the message ProfilePart.
struct Part {
  struct Stack {
    std::string frames;  // the names of the functions, the outermost first, such as "main;parse;strtod"
    std::string line;    // the innermost line of the user's code, such as "job.cpp:12"; empty if unknown
    std::uint64_t samples = 0;
  };
  std::vector<Stack> stacks;  // the most frequent first
  std::string problem;
};

}  // namespace penstock::proto_profile
