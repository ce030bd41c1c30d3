// Remembers what was looked up in the loaded modules.
#pragma once

#include <cstddef>
#include <cstdint>

#include "penstock/detail/mutex.hpp"
#include "penstock/detail/tasks/libraries.hpp"

namespace penstock::detail {

// Caches lookups until a module is loaded or unloaded. Each submitted call decodes a pointer, and a walk through the
// modules takes 10 us. A search for the name of a function can take milliseconds. Thread-safe.
template <class Map>
class ModuleCache {
 public:
  using Key = typename Map::key_type;
  using Found = typename Map::mapped_type;

  template <class Find>
  Found get(const Key& key, Find find) {
    const std::uint64_t now = library_generation();
    {
      const MutexLock lock(mutex_);
      if (now != generation_ || found_.size() >= kMaxCached) found_.clear();
      generation_ = now;
      if (const auto it = found_.find(key); it != found_.end()) return it->second;
    }
    Found found = find(key);
    const MutexLock lock(mutex_);
    if (now == generation_) found_.emplace(key, found);
    return found;
  }

 private:
  static constexpr std::size_t kMaxCached = 4096;

  Mutex mutex_;
  std::uint64_t generation_ PENSTOCK_GUARDED_BY(mutex_) = 0;
  Map found_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::detail
