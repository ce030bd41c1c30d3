#include "penstock/detail/calls/batch_result.hpp"

#include <string>

#include "penstock/error.hpp"

namespace penstock::detail {

void check_batch_length(std::size_t elements, std::size_t results) {
  if (results == elements) return;
  throw Error("map_batches(): the function returned " + std::to_string(results) + " results for a batch of " +
              std::to_string(elements) + ". Return one result for each element");
}

}  // namespace penstock::detail
