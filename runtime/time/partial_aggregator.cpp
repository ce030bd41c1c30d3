#include "penstock/detail/time/partial_aggregator.hpp"

#include <exception>

#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

void fail_partial_result(NodeBase& window, std::uint64_t elements, Delivery& delivery) {
  for (; elements > 0; --elements) window.handle_error(std::current_exception(), delivery);
}

}  // namespace penstock::detail
