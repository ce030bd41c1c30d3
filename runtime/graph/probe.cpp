// Takes a probe through a list of nodes. In each node, it waits until the elements that were there before it have left.
#include "runtime/graph/probe.hpp"

#include <memory>
#include <utility>

#include "penstock/detail/graph/decoupled.hpp"
#include "runtime/graph/topology/walk.hpp"

namespace penstock::detail {
namespace {

// Continues the probe at the node with the index `next`. It changes loops as needed, and returns whenever it has to
// wait.
void probe_from(std::size_t next, NodeBase& origin, Probe probe) {
  // later() makes a callback that continues at `next`. It moves the probe into that callback, so the caller must
  // return.
  const auto later = [&] {
    return [next, &origin, probe = std::move(probe)]() mutable { probe_from(next, origin, std::move(probe)); };
  };
  const auto move_to = [&](Loop& loop) {
    loop.post(origin.while_alive([life = origin.life(), go_on = later()]() mutable {
      if (const NodePtr pinned = life->pin()) go_on();  // the origin's own loop may destroy it meanwhile
    }));
  };
  while (next < probe.nodes.size()) {
    const NodePtr node = probe.nodes[next]->pin();
    if (node && node->loop() != nullptr && !node->loop()->on_loop_thread()) return move_to(*node->loop());
    ++next;
    if (!node) continue;
    Delivery delivery;
    probe.visit(*node, delivery);
    for (Upstreams* const inlet : node->inlets()) inlet->take_probe(probe.mark, delivery);
    // If the node has not held the delivery, nothing waits there. Otherwise the probe resumes when the node releases
    // it.
    if (report_if_over(origin, delivery)) continue;
    return std::move(delivery).finish([loop = std::weak_ptr(origin.context().domain->shared_loop()),
                                       go_on = origin.while_alive(later())](std::exception_ptr error) mutable {
      if (error) go_on.life()->graph()->report(std::move(error));
      if (const auto alive = loop.lock()) alive->post(std::move(go_on));
    });
  }
  if (origin.loop()->on_loop_thread()) {
    probe.then();
  } else {
    move_to(*origin.loop());
  }
}

}  // namespace

Probe probe_to(NodeBase& node) {
  const auto wait_for_batch = [](NodeBase& each, Delivery& delivery) {
    if (each.loop() != nullptr && each.unflushed_elements() > 0) each.hold_until_emitted(delivery);
  };
  const MutexLock lock(shape_mutex());
  // The search finds all nodes upstream, and feeders_first() sorts them in the direction in which elements flow.
  return {.nodes = lives_of(feeders_first(walk({&node}, Direction::kUp))), .visit = wait_for_batch};
}

Probe probe_to(Upstreams& inlet) {
  const MutexLock lock(shape_mutex());
  return {.nodes = lives_of(feeders_first(walk(feeders_of(inlet, kOnlyStreams), Direction::kUp))),
          .visit = [](NodeBase& /*node*/, Delivery& /*delivery*/) {}};
}

void send_probe(NodeBase& origin, Probe probe) { probe_from(0, origin, std::move(probe)); }

}  // namespace penstock::detail
