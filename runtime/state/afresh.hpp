// If a job cannot continue from its saved state, the user can *start afresh*: with PENSTOCK_START_AFRESH=1, persist()
// drops the state and the output files, and the job begins again. This file has the test for that variable, and the
// advice that error messages give. runtime/persist/fresh_start.hpp does the dropping.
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
