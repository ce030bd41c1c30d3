// Keeps the list of the partitions that a source reads, so that event_time() can have a watermark for each.
#include "penstock/detail/graph/partitions.hpp"

#include <algorithm>
#include <utility>

namespace penstock::detail {
namespace {

std::uint64_t new_partition_id() {
  static std::atomic<std::uint64_t> last_id{0};
  return ++last_id;
}

}  // namespace

std::uint64_t Partitions::add(std::string name) {
  const MutexLock lock(mutex_);
  const auto suspended = suspended_.extract(name);
  const std::uint64_t id = suspended ? suspended.mapped() : new_partition_id();
  all_[id] = {.name = std::move(name), .pace = std::make_shared<PartitionPace>()};
  ++version_;
  return id;
}

void Partitions::remove(std::uint64_t id) {
  const MutexLock lock(mutex_);
  version_ += all_.erase(id);
}

void Partitions::suspend_all() {
  const MutexLock lock(mutex_);
  version_ += all_.size();
  for (const auto& [id, partition] : std::exchange(all_, {})) suspended_[partition.name] = id;
}

void Partitions::remove_suspended() {
  const MutexLock lock(mutex_);
  version_ += std::exchange(suspended_, {}).size();
}

std::uint64_t Partitions::rewind(std::uint64_t id) {
  const MutexLock lock(mutex_);
  auto entry = all_.extract(id);
  if (!entry) return id;
  entry.key() = new_partition_id();
  entry.mapped().is_rewound = true;
  ++version_;
  return all_.insert(std::move(entry)).position->first;
}

void Partitions::set_caught_up(std::uint64_t id, bool is_caught_up) {
  const MutexLock lock(mutex_);
  const auto found = all_.find(id);
  if (found == all_.end()) return;
  found->second.is_caught_up = is_caught_up;
  if (is_caught_up) found->second.has_read_backlog = true;
}

void Partitions::end_backlog(std::uint64_t id) {
  const MutexLock lock(mutex_);
  if (const auto found = all_.find(id); found != all_.end()) found->second.has_read_backlog = true;
}

bool Partitions::have_read_backlog() const {
  const MutexLock lock(mutex_);
  return std::ranges::all_of(all_, [](const auto& each) { return each.second.has_read_backlog; });
}

std::shared_ptr<PartitionPace> Partitions::pace_of(std::uint64_t id) const {
  const MutexLock lock(mutex_);
  const auto found = all_.find(id);
  return found != all_.end() ? found->second.pace : nullptr;
}

bool Partitions::has_backlog() const {
  const MutexLock lock(mutex_);
  return std::ranges::any_of(all_, [](const auto& each) { return each.second.pace->has_backlog.load(); });
}

void Partitions::when_woken(std::function<void()> function) {
  const MutexLock lock(mutex_);
  when_woken_ = std::move(function);
}

void Partitions::wake() const {
  const MutexLock lock(mutex_);
  if (when_woken_) when_woken_();
}

Partitions::ById Partitions::all() const {
  const MutexLock lock(mutex_);
  return all_;
}

Partitions::ById Partitions::all_and_suspended() const {
  const MutexLock lock(mutex_);
  ById all = all_;
  for (const auto& [name, id] : suspended_) all[id] = {.name = name};
  return all;
}

}  // namespace penstock::detail
