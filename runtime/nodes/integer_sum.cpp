#include "penstock/detail/nodes/integer_sum.hpp"

#include <utility>

#include "penstock/log.hpp"

namespace penstock::detail {

void warn_of_wrapped_sum() {
  thread_local bool has_warned = false;
  if (std::exchange(has_warned, true)) return;
  log(LogLevel::kWarning, "stream",
      "sum(): a sum of unsigned integers has exceeded 64 bits, and wraps around. Add up double values instead. For a "
      "checksum, write an aggregate whose combine() adds");
}

}  // namespace penstock::detail
