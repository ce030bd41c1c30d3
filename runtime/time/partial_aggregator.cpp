#include "penstock/detail/time/partial_aggregator.hpp"

#include <exception>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/node_meter.hpp"

namespace penstock::detail {

void fail_partial_result(NodeBase& window, std::uint64_t elements, Delivery& delivery) {
  if (elements == 0) return;
  // Only dead letters need one call for each element. The other policies treat one error like many, so one call is
  // enough for a partial result that may stand for millions of elements.
  const std::uint64_t handled = window.life()->error_kind() == ErrorPolicy::Kind::kDeadLetter ? elements : 1;
  for (std::uint64_t i = 0; i < handled; ++i) window.handle_error(std::current_exception(), delivery);
  if (NodeMeter* const meter = window.meter()) meter->add_failed(elements - handled);
}

}  // namespace penstock::detail
