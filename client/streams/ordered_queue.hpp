// A queue of elements whose tasks run. It returns finished elements in the order of their arrival, in that order for
// each key only, or in the order in which they finish.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "penstock/detail/graph/delivery.hpp"
#include "penstock/detail/graph/mark.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/detail/remote_element.hpp"
#include "penstock/scatter_options.hpp"

namespace penstock::detail {

// Thread-safe. `ready` is called on any thread, without a lock, when pop() can return an element. It is not called
// again until pop() has returned nothing.
class OrderedQueue : public std::enable_shared_from_this<OrderedQueue> {
 public:
  struct Item {
    TicketPtr ticket;
    CellPtr cell;       // null for a mark
    Delivery delivery;  // of the mark
    Mark mark = {};
    bool is_state = false;  // added by push_state(), not an element
  };

  explicit OrderedQueue(std::function<void()> ready, Order order = Order::kArrival)
      : ready_(std::move(ready)), order_(order) {}

  // `key` is used with Order::kKey only.
  void push(TicketPtr ticket, CellPtr cell, std::uint64_t key = 0);
  // In the orders kKey and kCompletion, later elements may overtake a mark.
  void push_mark(Mark mark, Delivery delivery);
  // Adds a value that is not an element and is returned in order.
  void push_state(std::string value);
  std::optional<Item> pop();

  // Elements that have not been popped.
  std::size_t size() const;
  // Those of them whose task has finished.
  struct Settled {
    std::size_t elements;
    bool can_leave;  // pop() returns the first one
  };
  Settled settled() const;

  // Empties the queue for good and returns its cells.
  std::vector<CellPtr> abandon();

 private:
  void append(Item item);
  void completed(std::uint64_t key);
  void look();
  bool first_is_settled() const PENSTOCK_REQUIRES(mutex_);

  std::function<void()> ready_;
  const Order order_;
  mutable Mutex mutex_;
  std::deque<Item> items_ PENSTOCK_GUARDED_BY(mutex_);
  // Elements that wait for their cell or for an earlier element, by key and number. With Order::kCompletion, each has a
  // different key.
  std::map<std::pair<std::uint64_t, std::uint64_t>, Item> pending_ PENSTOCK_GUARDED_BY(mutex_);
  std::uint64_t last_number_ PENSTOCK_GUARDED_BY(mutex_) = 0;
  bool announced_ PENSTOCK_GUARDED_BY(mutex_) = false;
  bool abandoned_ PENSTOCK_GUARDED_BY(mutex_) = false;
};

}  // namespace penstock::detail
