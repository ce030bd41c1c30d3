// The nodes at the other ends of a node's edges.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <utility>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"

namespace penstock::detail {

// Keeps peers in the order of connecting. A peer may be in it several times. Adding and removing take O(log n).
template <class Peer>
class Peers {
 public:
  std::size_t size() const { return peers_.size(); }
  // Must not be empty.
  Peer* first() const { return peers_.begin()->second; }

  // Returns the number of the new entry. Numbers increase and are never 0.
  std::uint64_t add(Peer* peer) {
    numbers_.insert({peer, ++last_number_});
    peers_.insert({last_number_, peer});
    return last_number_;
  }

  bool contains(Peer* peer) const {
    const auto found = numbers_.lower_bound({peer, 0});
    return found != numbers_.end() && found->first == peer;
  }

  // If the peer is there several times, removes the newest. Returns its number, or 0 if there is none.
  std::uint64_t remove(Peer* peer) {
    auto behind = numbers_.upper_bound({peer, std::numeric_limits<std::uint64_t>::max()});
    if (behind == numbers_.begin() || (--behind)->first != peer) return 0;
    const std::uint64_t number = behind->second;
    peers_.erase(number);
    numbers_.erase(behind);
    return number;
  }
  void remove_first() {
    const auto [number, peer] = *peers_.begin();
    numbers_.erase({peer, number});
    peers_.erase(number);
  }

  template <class Visit>
  void each(Visit visit) const {
    for (const auto& [number, peer] : peers_) visit(peer);
  }

 private:
  absl::btree_map<std::uint64_t, Peer*> peers_;
  absl::btree_set<std::pair<Peer*, std::uint64_t>> numbers_;
  std::uint64_t last_number_ = 0;
};

}  // namespace penstock::detail
