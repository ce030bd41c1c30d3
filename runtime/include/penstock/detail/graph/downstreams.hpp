// The downstream nodes of a node, in the order in which they were connected.
#pragma once

#include <atomic>
#include <cstddef>
#include <vector>

#include "penstock/detail/graph/graph.hpp"
#include "penstock/detail/graph/inlet.hpp"
#include "penstock/detail/graph/outlet_meter.hpp"

namespace penstock::detail {

class OutletBase;

// Threads may connect and disconnect while elements pass. Both take about the same time however many downstreams there
// are. An element goes to the downstreams that were connected when it arrived.
class Downstreams {
 public:
  Downstreams();
  ~Downstreams();
  Downstreams(const Downstreams&) = delete;
  Downstreams& operator=(const Downstreams&) = delete;

  // `outlet` must be the owner of this object.
  void connect(Upstreams* inlet, OutletBase& outlet);
  // Returns false if `inlet` is not connected. If it is connected several times, removes the newest connection.
  bool disconnect(Upstreams* inlet, OutletBase& outlet);

  // Thread-safe.
  std::size_t count() const;

  // The only downstream. Null if there are others, if its edge closes a cycle, or if it is watched. This is the fast
  // path.
  Upstreams* only() const { return only_.load(std::memory_order_acquire); }

  // Works like only(), but also for a stream that is watched or inspected.
  Upstreams* single() const;

  // Returns meter() if the only edge is its direct one, and the stream is not inspected. This is the fast path of a
  // watched stream.
  [[gnu::always_inline]] OutletMeter* direct() const { return direct_.load(std::memory_order_acquire); }

  // Counts the elements. Null unless the stream is watched. Thread-safe.
  OutletMeter* meter() const { return meter_.load(std::memory_order_acquire); }
  bool watched() const { return meter() != nullptr; }

  // False if this stream has ended, or if no downstream needs elements any more. Thread-safe.
  bool anybody_listens() const { return anybody_listens_; }

  std::vector<Upstreams*> inlets() const PENSTOCK_REQUIRES(shape_mutex());
  bool closes_cycle(Upstreams* inlet) const PENSTOCK_REQUIRES(shape_mutex());
  bool remove(Upstreams* inlet, OutletBase& outlet) PENSTOCK_REQUIRES(shape_mutex());
  // Changes the number of edges to inlets that need no more elements.
  void add_deaf(int change) PENSTOCK_REQUIRES(shape_mutex());
  // Returns true if anybody_listens() has changed.
  bool update_listening() PENSTOCK_REQUIRES(shape_mutex());

  // From now on, this meter of the owner counts all elements. Those downstreams that are to be measured must have
  // meters too. It cannot be undone.
  void watch(OutletMeter& meter) PENSTOCK_REQUIRES(shape_mutex());
  // Updates only() and direct(). Call it when a downstream node has got its meter.
  void choose_path() PENSTOCK_REQUIRES(shape_mutex());

  // From now on, all elements take the way through push_to_all(), because a snapshot may have to record them.
  void show_to_snapshots() PENSTOCK_REQUIRES(shape_mutex());
  bool is_recorded() const { return is_recorded_.load(std::memory_order_acquire); }
  // The same for a stream whose elements may have to wait in a Sequencer.
  void show_to_sequencer() PENSTOCK_REQUIRES(shape_mutex());
  // Whether one of these needs the elements.
  bool is_inspected() const { return is_inspected_.load(std::memory_order_acquire); }

  // Calls visit(inlet, is_last, closes_cycle) for each downstream. If closes_cycle is true, the element must enter in
  // the next round. Defined in downstreams.cpp.
  template <class Visit>
  void each(Visit visit);

  // Passes the mark to all downstreams. After the end, only barriers pass. Watermarks do not go round a cycle. The end
  // also stops sources whose elements nobody needs any more.
  void pass(Mark mark, Delivery& delivery, OutletBase& outlet);
  bool ended() const { return ended_; }

 private:
  struct Edge;
  struct List;
  struct Edges;
  struct Several;
  class Walk;

  void add(Upstreams* inlet, bool counted, bool closes_cycle) PENSTOCK_REQUIRES(shape_mutex());
  Several& need_several() PENSTOCK_REQUIRES(shape_mutex());

  std::atomic<Upstreams*> only_{nullptr};
  std::atomic<OutletMeter*> direct_{nullptr};
  std::atomic<OutletMeter*> meter_{nullptr};
  std::atomic<Several*> several_{nullptr};  // owned; null while there is at most one downstream and no cycle
  std::atomic<bool> ended_{false};
  std::atomic<bool> anybody_listens_{true};
  std::atomic<bool> is_recorded_{false};
  std::atomic<bool> is_inspected_{false};
  bool only_counted_ PENSTOCK_GUARDED_BY(shape_mutex()) = false;  // used while several_ is null
};

}  // namespace penstock::detail
