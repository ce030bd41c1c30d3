#include "penstock/sources/from_iterable.hpp"

#include <string>

namespace penstock::detail {

void check_index(std::uint64_t index, std::uint64_t size) {
  if (index <= size) return;
  throw Error("its range has " + std::to_string(size) + " elements, but the snapshot has recorded " +
              std::to_string(index) + ". Give it the whole range");
}

}  // namespace penstock::detail
