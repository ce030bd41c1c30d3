// With Order::kKey, gather() lets results overtake each other, except those with the same key. For example, if the
// elements a1, b1 and a2 enter in this order, b1 may leave first, but a2 must wait for a1. KeyOrder knows which
// elements must wait. The queue of gather() (ordered_queue.hpp) uses it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <unordered_map>
#include <vector>

#include "penstock/detail/ticket.hpp"

namespace penstock::detail {

// Chains the elements of each key in the order of their arrival. Only the first of a chain may leave. The caller owns
// the links. The class is not thread-safe.
class KeyOrder {
 public:
  // Stands for one element. `number` is its position in the stream, and `waits` says that an earlier element with its
  // key has not left yet.
  struct Link {
    std::uint64_t key = 0;
    std::uint64_t number = 0;
    Link* next = nullptr;  // the next element with the same key
    bool waits = false;
    bool has_left = false;
  };
  // The links of consecutive elements. They must exist until their elements have left.
  struct Links {
    std::shared_ptr<std::vector<Link>> owner;
    std::span<Link> all;
  };

  // Adds the elements of the ticket, which get the numbers from `first` on. If there is only one, it has the key `key`.
  // Otherwise the ticket has the key of each.
  Links add(const Ticket& ticket, std::uint64_t key, std::uint64_t first);
  // Call it for elements whose results are ready. Marks those that do not wait as having left, and returns how many of
  // `links` have left, also in earlier calls. Appends the numbers of later elements that no longer wait to `freed`.
  std::size_t leave(std::span<Link> links, std::vector<std::uint64_t>& freed);
  void clear() { last_.clear(); }

 private:
  std::unordered_map<std::uint64_t, Link*> last_;  // the newest link of each key
};

}  // namespace penstock::detail
