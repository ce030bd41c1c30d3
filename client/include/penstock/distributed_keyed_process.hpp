// s.keyed_process(...) of a distributed stream: runs the functions on workers, for many keys at once.
//
// Both forms have the parameters of the local node: see nodes/keyed_process.hpp and event_time/keyed_process.hpp. The results, their
// order and the late elements equal those of a local stream. A state file opens with or without scatter().
//
// The client keeps all states and timers. It sends the elements that are ready in groups of keys, each key with its state. So workers
// help if there are many keys, and the functions take longer than sending the states. The log warns if they do not.
//
// The functions must be able to travel (task.hpp). The state and the output need an encoding (codec.hpp), and with timers the key
// does too. The order within an unordered container may change when its state travels.
//
// Errors: as for the local node. The policy of the next gather() applies, and an exception from a worker arrives as TaskRaised. A call
// that keeps killing its worker fails with WorkerLost, and leaves the state as it was. An early end, as by slice(), cancels the
// remaining calls. The states may then include calls whose results were not emitted.
//
// Thread safety: the functions run on the workers, for several elements at once, and may run more than once for an element. The key
// function also runs where gather() delivers. So do the other functions while the node may reach max_timers.
//
// Example:
//
//   hits.scatter().keyed_process(&Hit::url, 0, [](int& count, const Hit&) { return ++count; }).gather();
#pragma once

#include <type_traits>
#include <utility>

#include "penstock/detail/keyed_nodes.hpp"
#include "penstock/distributed_stream.hpp"

namespace penstock {

template <class Out, class T>
class DistributedEventResults;

template <class T>
template <class Out, class K, class State, class F>
auto DistributedStream<T>::keyed_process(K key, State start, F function, const KeyedProcessOptions& options) const {
  using Kept = detail::Stored<State>;
  using Result = typename decltype(detail::step_output<T, Out, K, Kept, F>())::type;
  // A void Result means that the function is unsuitable, which step_output() reports. Returning here avoids further
  // compiler errors.
  if constexpr (std::is_void_v<Result>) {
    return *this;
  } else {
    using Node = detail::RemoteStepNode<T, Result, std::is_void_v<Out>, K, Kept, F>;
    const Stream<T> local = in_client();
    return continued(
        local.handle(local.template attach<Node>(used_client(), key, Kept(std::move(start)), function, options)));
  }
}

template <class T>
template <class Out, class K, class State, class E, class W>
  requires(!std::is_same_v<W, KeyedProcessOptions>)
auto DistributedStream<T>::keyed_process(K key, State start, E on_element, W on_timer,
                                         const KeyedProcessOptions& options) const {
  const Stream<T> local = in_client();
  // The program has not named the type of the results, or has not included event_time.hpp, which defines TimeDoor.
  if constexpr (std::is_void_v<Out> || !requires { sizeof(detail::TimeDoor<T>); }) {
    return local.template keyed_process<Out>(key, start, on_element, on_timer);  // explains the mistake
  } else {
    detail::check_timed_keys(*local.pin(), options);
    auto& node = local.template attach<detail::RemoteTimedNode<T, Out, K, State, E, W>>(
        used_client(), key, std::move(start), on_element, on_timer, options);
    return DistributedEventResults<Out, T>(continued(local.handle(node)), node.late());
  }
}

}  // namespace penstock
