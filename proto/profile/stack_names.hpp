// Gives sampled stacks the names of their functions.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "proto/profile/part.hpp"
#include "proto/profile/unwinder.hpp"

namespace penstock::proto_profile {

struct SampledStack {
  std::vector<Frame> frames;  // empty for kOtherStacks
  bool waits = false;
  auto operator<=>(const SampledStack&) const = default;
};
using SampleCounts = std::map<SampledStack, std::uint64_t>;

inline constexpr std::int64_t kMostLookupBytes = std::int64_t{256} << 20U;

// Returns the stacks with their names. It can take seconds to read large debug information. The function reads no more
// of it once the process has grown by `most_bytes`.
Part with_names(const SampleCounts& counts, std::int64_t most_bytes = kMostLookupBytes);

// Removes the return type, and the arguments of the function and of templates, from a demangled name.
std::string brief_name(std::string_view name);

}  // namespace penstock::proto_profile
