#include "penstock/detail/nodes/sliding_aggregate.hpp"

template class penstock::detail::Fifo<penstock::TimePoint>;
