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

// It can take seconds to read large debug information.
Part with_names(const SampleCounts& counts);

// Removes the return type, and the arguments of the function and of templates, from a demangled name.
std::string brief_name(std::string_view name);

}  // namespace penstock::proto_profile
