#include "penstock/detail/time/partitions.hpp"

#include <utility>

namespace penstock::detail {

std::uint64_t Partitions::add(std::string name) {
  static std::atomic<std::uint64_t> last_id{0};
  const std::uint64_t id = ++last_id;
  const MutexLock lock(mutex_);
  all_[id].name = std::move(name);
  ++version_;
  return id;
}

void Partitions::remove(std::uint64_t id) {
  const MutexLock lock(mutex_);
  version_ += all_.erase(id);
}

void Partitions::set_caught_up(std::uint64_t id, bool is_caught_up) {
  const MutexLock lock(mutex_);
  if (const auto found = all_.find(id); found != all_.end()) found->second.is_caught_up = is_caught_up;
}

Partitions::ById Partitions::all() const {
  const MutexLock lock(mutex_);
  return all_;
}

}  // namespace penstock::detail
