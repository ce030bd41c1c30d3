// A std::map with a hash index that makes most searches fast. key_map.hpp chooses it for keys such as a struct that has
// a < but no std::hash.
//
// Penstock can hash the members of such a struct, but its < may ignore a member or the case of letters. Then "Bob" and
// "BOB" are the same key with different hashes, so a hash table alone would be wrong. Here the index finds a key if its
// members are exactly those of the stored key. If the index finds nothing, the map is searched.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <new>
#include <utility>

#include "penstock/detail/tables/flat_index.hpp"
#include "penstock/detail/tables/key_hash.hpp"
#include "penstock/detail/tables/slabs.hpp"

namespace penstock::detail {

// The map owns the entries, and decides which keys are equal. The index is only a cache of iterators, so it may lack
// any key, and is dropped whenever it cannot be kept right. Entries never move.
template <class K, class V>
class IndexedMap {
  using Map = std::map<K, V>;

 public:
  using iterator = typename Map::iterator;
  using const_iterator = typename Map::const_iterator;

  std::size_t size() const { return map_.size(); }
  bool empty() const { return map_.empty(); }

  iterator begin() { return map_.begin(); }
  const_iterator begin() const { return map_.begin(); }
  iterator end() { return map_.end(); }
  const_iterator end() const { return map_.end(); }

  iterator find(const K& key) {
    const SlabId id = id_of(key);
    return id != kNoSlabId ? known_[id] : map_.find(key);
  }
  const_iterator find(const K& key) const { return const_cast<IndexedMap&>(*this).find(key); }
  bool contains(const K& key) const { return find(key) != end(); }

  template <class Key, class... Parts>
  std::pair<iterator, bool> try_emplace(Key&& key, Parts&&... parts) {
    if (const SlabId id = id_of(key); id != kNoSlabId) return {known_[id], false};
    const auto result = map_.try_emplace(std::forward<Key>(key), std::forward<Parts>(parts)...);
    try {
      if (result.second) index_.insert(hash_of_key(result.first->first), known_.emplace(result.first));
    } catch (const std::bad_alloc&) {
      drop_index();
    }
    return result;
  }

  void erase(iterator entry) {
    const std::uint32_t hash = hash_of_key(entry->first);
    const SlabId id = index_.find(hash, [&](SlabId other) { return known_[other] == entry; });
    if (id != kNoSlabId) {
      index_.erase(hash, id);
      known_.erase(id);
    } else {
      drop_index();  // A mutable member may have changed the hash.
    }
    map_.extract(entry);
  }
  void clear() {
    drop_index();
    Map().swap(map_);
  }

 private:
  SlabId id_of(const K& key) const {
    return index_.find(hash_of_key(key), [&](SlabId id) {
      const K& other = known_[id]->first;
      return !map_.key_comp()(key, other) && !map_.key_comp()(other, key);
    });
  }
  void drop_index() {
    index_ = {};
    known_ = {};
  }

  Map map_;
  FlatIndex index_;
  Slabs<iterator> known_;  // The ids in the index refer to these iterators.
};

}  // namespace penstock::detail
