// Makes the stacks of a profile readable. While a recording (recordings.hpp) runs, it counts stacks as lists of
// addresses. At its end, with_names() turns each into a text such as "main;parse;strtod", and finds the line of the
// user's code.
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

// The calls of one sample, and whether its thread was blocked instead of running.
struct SampledStack {
  std::vector<Frame> frames;  // the innermost first; empty for the stack that becomes kOtherStacks
  bool waits = false;
  auto operator<=>(const SampledStack&) const = default;
};
using SampleCounts = std::map<SampledStack, std::uint64_t>;

inline constexpr std::int64_t kMostLookupBytes = std::int64_t{256} << 20U;

// Returns the stacks with their names. It can take seconds to read large debug information. After 10 s, or once the
// process has grown by `most_bytes`, the function uses only symbol tables, which lack lines and inlined functions.
Part with_names(const SampleCounts& counts, std::int64_t most_bytes = kMostLookupBytes);

// Removes the return type, and the arguments of the function and of templates, from a demangled name. For example, "int
// ns::parse<char>(char const*)" becomes "ns::parse".
std::string brief_name(std::string_view name);

}  // namespace penstock::proto_profile
