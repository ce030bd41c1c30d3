// s.event_time(), s.tumbling(), s.hopping(), s.session() of a distributed stream: windows in event time, with workers.
//
// They have the parameters and results of the local nodes: see event_time.hpp, which a program must include too. The rows, their
// order, the revisions and the late elements equal those of a local stream. A state file opens with or without scatter().
// All of this also holds for by() and total(): see totals.hpp.
//
// The open windows are in the client. If a file source stands directly before scatter(), workers parse blocks of the file, run
// the maps and filters, and fold the elements into partial results, which the client merges. That needs these things:
//
// - Only quick maps, filters, flatten() and look_up() of a finished table stand between scatter() and the window.
// - All branches after event_time() end in such windows, or in totals.
// - The functions can be sent (task.hpp), and the partial result has an encoding (codec.hpp).
//
// Otherwise each element returns to the client, and a large file causes a warning. The first elements of a file always return, and
// so do those of a block that has failed.
//
// Errors: as for the local nodes. The policy of the next gather() applies to them, and to the functions before them.
//
// Thread safety: the time, the key and the aggregate are computed on workers, or where gather() delivers. They may be computed
// more than once for an element.
//
// Example:
//
//   hits.scatter().event_time(&Hit::time, {.max_delay = 5s}).tumbling(1min).by(&Hit::url).count().gather().sink(print);
#pragma once

#include <string>
#include <utility>

#include "penstock/detail/folding_nodes.hpp"
#include "penstock/distributed_stream.hpp"

namespace penstock {

// The results of a window in event time on a distributed stream.
template <class Out, class T>
class DistributedEventResults : public DistributedStream<Out> {
 public:
  DistributedEventResults(const DistributedStream<Out>& results, detail::LateElements& late)
      : DistributedStream<Out>(results), late_(&late) {}

  // Returns the elements that came too late. They have no event time.
  DistributedStream<T> late() const { return this->continued(late_of(*late_)); }

  DistributedEventResults named(std::string name) const& { return this->with_node_name(*this, std::move(name)); }
  DistributedEventResults& named(std::string name) & { return this->with_node_name(*this, std::move(name)); }

 private:
  // This is a template so that it is compiled only when a program calls late(), and so has included event_time.hpp.
  template <class Late>
  Stream<T> late_of(Late& late) const {
    return late.template stream<T, Out>(this->in_client());
  }

  detail::LateElements* late_;
};

namespace detail {

// Adds the node of a window to a distributed stream.
template <class T>
struct WithWorkers {
  template <class Out>
  using Results = DistributedStream<Out>;

  template <class Node, class Bounds, class Key, class M>
  auto add(const Stream<T>& local, const Bounds& bounds, const Key& key, const M& measure) const {
    auto& node = local.template attach<FoldingWindowNode<Node, T, Bounds, Key, M>>(bounds, key, measure);
    return DistributedEventResults<typename Node::Out, T>(stream.continued(local.handle(node)), node.late());
  }

  DistributedStream<T> stream;
};

}  // namespace detail

template <class T>
template <class Key>
auto DistributedStream<T>::by(Key key, const TotalOptions& options) const {
  return StreamTotals<T, Key, detail::WithWorkers<T>>(in_client(), std::move(key), options, {*this});
}

template <class T>
auto DistributedStream<T>::total() const {
  return by(detail::Unkeyed());
}

template <class T>
template <class Key>
auto DistributedStream<T>::exchange(Key key) const {
  const Stream<T> local = in_client().exchange(std::move(key));
  const DistributedStream routed = continued(local);
  return Exchanged<T, Key, DistributedStream, detail::WithWorkers<T>>(routed, local, {routed});
}

template <class T>
auto DistributedStream<T>::exchange() const {
  return exchange(detail::Unkeyed());
}

template <class T>
// In the next four functions, in_client() is this stream as a local stream in the client, and continued() makes a local
// stream distributed again. `Door` delays the use of event_time.hpp until a program calls the function.
template <class F, class Door>
DistributedStream<T> DistributedStream<T>::event_time(F time_of, const EventTimeOptions& options) const {
  using Node = detail::TimestampAssignerNode<T, F>;
  return continued(detail::time_door<Door>().template event_time<F, Node>(in_client(), std::move(time_of), options));
}

template <class T>
template <class Door>
auto DistributedStream<T>::tumbling(Interval size, const EventWindowOptions& options) const {
  return in_client().template tumbling<Door>(size, options).placed(detail::WithWorkers<T>{*this});
}

template <class T>
template <class Door>
auto DistributedStream<T>::hopping(Interval size, Interval step, const EventWindowOptions& options) const {
  return in_client().template hopping<Door>(size, step, options).placed(detail::WithWorkers<T>{*this});
}

template <class T>
template <class Door>
auto DistributedStream<T>::session(Interval gap, const SessionOptions& options) const {
  return in_client().template session<Door>(gap, options).placed(detail::WithWorkers<T>{*this});
}

}  // namespace penstock
