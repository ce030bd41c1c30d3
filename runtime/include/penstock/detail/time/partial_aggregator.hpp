// Sending each element to a window in another process is expensive. So the sender aggregates first: for the prices 2, 3
// and 5 of one shop and hour, it sends only the partial result 10. A PartialAggregator holds such results until they
// are sent. Workers use it for the rows of a block, and shards use it for the mail of an exchange.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "penstock/detail/graph/stamp.hpp"
#include "penstock/detail/nodes/keyed.hpp"
#include "penstock/detail/tables/numbered_list.hpp"
#include "penstock/detail/tables/slabs.hpp"

namespace penstock::detail {

class Delivery;
class NodeBase;

// Describes the elements of one partial result. The mail of an exchange stores these bytes, so the layout must stay.
struct PartialSpan {
  EventNanos oldest = kUntimed;
  EventNanos newest = kUntimed;
  std::uint64_t elements = 0;
};

// Holds partial results by lane and key. A group is some elements of one key, together with their partial result. A
// lane separates elements that belong to different windows, such as those of two hours. F is a Fold (folds.hpp), which
// computes the aggregate. The owner of this object keeps its own data about each group in an Extra.
//
// A group is open while it can take elements, and a key has at most one open group in each lane. The owner decides
// whether an element may join that group. If it may not, the owner closes the group and begins another one. An entry
// changes its address only when it is closed. The class is not thread-safe.
template <class K, class F, class Extra>
class PartialAggregator {
 public:
  struct Group {
    Extra extra;
    PartialSpan span;
    typename F::State state;
  };
  using Entry = std::pair<const K, Group>;
  struct Lane : NumberedValue {
    KeyMap<K, Group> open;
  };

  // Adds the lane if it is missing. The result is valid until clear().
  Lane& lane(std::int64_t number) { return lanes_[number]; }

  // Counts an element of the group. The owner adds its input to the state.
  [[gnu::always_inline]] static void extend(PartialSpan& span, EventNanos time) {
    span = {std::min(span.oldest, time), std::max(span.newest, time), span.elements + 1};
  }

  // Closes the open group at this position of the lane, and returns its new address.
  Entry& close(Lane& lane, auto position) {
    Entry& closed = closed_[closed_.emplace(std::move(*position))];
    lane.open.erase(position);
    return closed;
  }
  // Closes the group of this entry, and opens the next one of its key in its place. That needs no search.
  void replace(Entry& open, Group&& next) {
    closed_.emplace(open.first, std::move(open.second));
    open.second = std::move(next);
  }
  // Opens a group. The key must have no open group in the lane.
  [[gnu::always_inline]] static Entry& begin(Lane& lane, const K& key, Group&& group) {
    return *lane.open.try_emplace(key, std::move(group)).first;
  }

  // Calls visit(entry) for the closed groups in the order of closing, and then for the open groups of each lane.
  template <class Visit>
  void for_each(const Visit& visit) const {
    for (SlabId id = 0; (id = closed_.next(id)) != kNoSlabId; ++id) visit(closed_[id]);
    for (const Lane* each = lanes_.first(); each != nullptr; each = lanes_.after(each)) {
      for (const Entry& entry : each->open) visit(entry);
    }
  }

  void clear() {
    closed_ = {};
    lanes_.clear();
  }

 private:
  NumberedList<Lane> lanes_;
  Slabs<Entry> closed_;
};

// Call it in a catch block if a window could not merge a partial result. All elements of that result are lost, so each
// counts as failed, and gets a dead letter if the window's policy makes these.
void fail_partial_result(NodeBase& window, std::uint64_t elements, Delivery& delivery);

}  // namespace penstock::detail
