// The analysis checks only the templates that are instantiated. Its clang is the oldest that Penstock supports, so this
// file also shows that the main header compiles with it.
#include "penstock/as_completed.hpp"
#include "penstock/broadcast.hpp"
#include "penstock/penstock.hpp"
#include "penstock/queue.hpp"
#include "penstock/stream.hpp"

namespace penstock {

template class AsCompleted<int>;
template class Broadcast<int>;
template class Queue<int>;
template std::size_t wait_first(const std::vector<Future<int>>&);
std::vector<int> values_of(const Stream<int>& stream) { return stream.sink_to_vector().values(); }

}  // namespace penstock
