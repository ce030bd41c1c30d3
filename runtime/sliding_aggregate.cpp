#include "penstock/detail/sliding_aggregate.hpp"

template class penstock::detail::Fifo<penstock::TimePoint>;
