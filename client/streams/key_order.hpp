// Knows for each element of a gather() with Order::kKey whether an earlier element with its key is still there. Results
// may then overtake each other, except within a key.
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

  // Adds the elements of the ticket, which get the numbers from `first` on. A single element has `key`.
  Links add(const Ticket& ticket, std::uint64_t key, std::uint64_t first);
  // Lets the elements leave that wait for no other one. Returns how many have left, also in earlier calls. Appends the
  // numbers of other elements that no longer wait to `freed`.
  std::size_t leave(std::span<Link> links, std::vector<std::uint64_t>& freed);
  void clear() { last_.clear(); }

 private:
  std::unordered_map<std::uint64_t, Link*> last_;  // the newest link of each key
};

}  // namespace penstock::detail
