// The parts of from_iterable() that are no templates. After a restart, they check that the range still begins with the
// elements that the snapshot has counted.
#include "penstock/sources/from_iterable.hpp"

#include <string>

#include "penstock/log.hpp"
#include "runtime/files/checksum.hpp"
#include "runtime/files/file_identity.hpp"
#include "runtime/state/state_context.hpp"

namespace penstock::detail {

void check_index(std::uint64_t index, std::uint64_t size) {
  if (index <= size) return;
  throw Error("its range has " + std::to_string(size) + " elements, but the snapshot has recorded " +
              std::to_string(index) + ". Give it the whole range");
}

void RangeDigest::add_bytes(std::string_view bytes) { add_number(Checksum().add(bytes).value()); }

void RangeDigest::saves(SavedState& saved, const std::string& kind, std::uint64_t count, bool may_vary) {
  if (!saved.has_more()) return;
  const std::uint64_t own_kind = Checksum().add(kind).value();
  const bool is_comparable = saved.number(own_kind) == own_kind;
  if (saved.number(value_) == value_ || !is_comparable) return;
  const std::string text =
      "the first " + std::to_string(count) + " elements of its range are not the ones that it has emitted";
  if (!may_vary) throw Error(text + ". Keep them in their order, and add new elements at the end");
  log(LogLevel::kWarning, "persist",
      "'" + context_of(saved).node->name() + "' continues at its position, but " + text +
          ". That is right if a function computes them differently each time. Otherwise start afresh with "
          "PENSTOCK_START_AFRESH=1");
}

}  // namespace penstock::detail
