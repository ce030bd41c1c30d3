// The part of a profile that one program or worker has recorded.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace penstock::proto_profile {

inline constexpr std::chrono::milliseconds kSamplePeriod{10};
inline constexpr std::chrono::seconds kUsualProfile{5};
inline constexpr std::chrono::seconds kLongestProfile{60};
// Stands for the rarest stacks if a limit is reached.
inline constexpr const char* kOtherStacks = "[other stacks]";

// The sampled stacks of one process, and the reason if some are missing, as in the message ProfilePart.
struct Part {
  struct Stack {
    std::string frames;
    std::string line;
    std::uint64_t samples = 0;
  };
  std::vector<Stack> stacks;  // the most frequent first
  std::string problem;
};

}  // namespace penstock::proto_profile
