#include "worker/values/value_store.hpp"

#include <algorithm>
#include <utility>

#include "proto/value_checksum.hpp"

namespace penstock::worker {
namespace {

// Adds `amount` to `taken`. Returns false if that would exceed the limit.
template <typename Number>
bool take(std::atomic<Number>& taken, Number amount, Number limit) {
  Number before = taken.load();
  do {
    if (amount > limit || before > limit - amount) return false;
  } while (!taken.compare_exchange_weak(before, before + amount));
  return true;
}

}  // namespace

StoredValue::StoredValue(std::string bytes)
    : bytes_([&] {
        auto own = std::make_shared<const std::string>(std::move(bytes));
        const std::string_view view = *own;
        return proto_values::Bytes{view, std::move(own)};
      }()),
      checksum_(proto_values::checksum_of(bytes_.view)) {}

StoredValue::StoredValue(const std::shared_ptr<const proto_values::SharedBytes>& bytes)
    : bytes_(bytes->bytes()), checksum_(proto_values::checksum_of(bytes_.view)), location_(bytes->location()) {}

std::shared_ptr<void> ValueStore::take_room(std::uint64_t bytes, std::size_t descriptors) {
  const auto take_as_single = [&] {
    std::uint64_t empty = 0;
    return bytes <= limits_.max_single_bytes && room_->bytes.compare_exchange_strong(empty, bytes);
  };
  if (!open_ || !(take(room_->bytes, bytes, limits_.max_bytes) || take_as_single())) return nullptr;
  if (!take(room_->descriptors, descriptors, limits_.max_descriptors)) {
    room_->bytes -= bytes;
    return nullptr;
  }
  // Idle memory counts as well.
  proto_values::trim_idle_segments(limits_.max_bytes - std::min<std::uint64_t>(room_->bytes, limits_.max_bytes));
  return {room_.get(), [room = room_, bytes, descriptors](void*) {
            room->descriptors -= descriptors;
            room->bytes -= bytes;
          }};
}

bool ValueStore::admit(const StoredValue& value) {
  value.room_ = take_room(value.size(), value.location() == nullptr ? 0 : 1);
  return value.room_ != nullptr;
}

ValueStore::Value ValueStore::admit(std::string& bytes) {
  std::shared_ptr<StoredValue> value;
  std::shared_ptr<void> room = take_room(bytes.size(), 1);
  if (auto shared = room ? proto_values::SharedBytes::make(bytes) : absl::ResourceExhaustedError(""); shared.ok()) {
    value = std::make_shared<StoredValue>(*std::move(shared));
  } else {
    // On the heap, without a descriptor.
    room = nullptr;
    room = take_room(bytes.size(), 0);
    if (!room) return nullptr;
    value = std::make_shared<StoredValue>(std::move(bytes));
  }
  value->room_ = std::move(room);
  return value;
}

void ValueStore::hold(ClientId client, ValueName name, Value value) {
  const detail::MutexLock lock(mutex_);
  Held& held = held_[name];
  held.client = client;
  std::swap(held.value, value);  // the old value is destroyed after the lock is released
}

ValueStore::Value ValueStore::find(ValueName name) const {
  const detail::MutexLock lock(mutex_);
  const auto found = held_.find(name);
  return found == held_.end() ? nullptr : found->second.value;
}

bool ValueStore::belongs_to_another(ValueName name, ClientId client) const {
  const detail::MutexLock lock(mutex_);
  const auto found = held_.find(name);
  return found != held_.end() && found->second.client != client;
}

void ValueStore::free(std::span<const ValueName> names) {
  std::vector<Value> gone;
  const detail::MutexLock lock(mutex_);
  for (const ValueName& name : names) {
    const auto found = held_.find(name);
    if (found == held_.end()) continue;
    gone.push_back(std::move(found->second.value));
    held_.erase(found);
  }
}

void ValueStore::drop(ClientId client) {
  std::vector<Value> gone;
  const detail::MutexLock lock(mutex_);
  std::erase_if(held_, [&](auto& entry) {
    if (entry.second.client != client) return false;
    gone.push_back(std::move(entry.second.value));
    return true;
  });
}

std::vector<ValueStore::Value> ValueStore::clear() {
  std::vector<Value> gone;
  const detail::MutexLock lock(mutex_);
  gone.reserve(held_.size());
  for (auto& [name, held] : held_) gone.push_back(std::move(held.value));
  held_.clear();
  return gone;
}

std::size_t ValueStore::count() const {
  const detail::MutexLock lock(mutex_);
  return held_.size();
}

}  // namespace penstock::worker
