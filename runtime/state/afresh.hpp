// Tells whether the user wants a persisted job to start from its beginning. runtime/persist/fresh_start.hpp carries
// that out.
#pragma once

#include <cstdlib>
#include <string_view>

namespace penstock::detail {

// Messages end with this advice.
inline constexpr const char* kStartAfresh =
    "start afresh if all input still exists: run the program once with PENSTOCK_START_AFRESH=1, and persist() drops "
    "its state and its output files. Shards that use exchange() need a new .name and an empty output instead";

inline bool is_asked_to_start_afresh() {
  const char* const value =
      std::getenv("PENSTOCK_START_AFRESH");  // NOLINT(concurrency-mt-unsafe): nothing here sets it
  return value != nullptr && std::string_view(value) == "1";
}

}  // namespace penstock::detail
