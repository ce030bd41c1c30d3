// The values that this worker stores.
//
// A value is admitted when a task returns it, and held when its outcome is sent. From then on it has a name, and
// belongs to the client that submitted the task. If a value is freed while it is being read, the read succeeds, and its
// memory counts until the read has ended.
#pragma once

#include <atomic>
#include <compare>
#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"

#include "penstock/detail/mutex.hpp"
#include "proto/values/shared_bytes.hpp"
#include "worker/core/types.hpp"

namespace penstock::worker {

// An encoded value. Immutable.
class StoredValue : public std::enable_shared_from_this<StoredValue> {
 public:
  // On the heap.
  explicit StoredValue(std::string bytes);
  explicit StoredValue(const std::shared_ptr<const proto_values::SharedBytes>& bytes);
  // Bytes that this or another process shares. Such a value has no checksum.
  StoredValue(proto_values::Bytes bytes, proto_values::Location location)
      : bytes_(std::move(bytes)), location_(std::move(location)) {}

  std::size_t size() const { return bytes_.view.size(); }
  // Returns 0 if it is unknown.
  std::uint64_t checksum() const { return checksum_; }
  // The globally unique name of the value. Only those who may read the value know it.
  const std::string& name() const { return name_; }
  // Where other processes can read it. Null if the value is on the heap.
  const proto_values::Location* location() const { return location_ ? &*location_ : nullptr; }
  // Returns the bytes, which keep the value alive.
  proto_values::Bytes bytes() const { return {bytes_.view, shared_from_this()}; }

 private:
  friend class ValueStore;

  const proto_values::Bytes bytes_;
  const std::uint64_t checksum_ = 0;
  const std::string name_ = proto_values::unique_name();
  const std::optional<proto_values::Location> location_;
  mutable std::shared_ptr<void> room_;  // that it takes in a ValueStore
};

// Identifies a value: the task and attempt that produced it.
struct ValueName {
  TaskId task{};
  std::uint32_t attempt = 0;

  friend auto operator<=>(const ValueName&, const ValueName&) = default;
};

struct ValueStoreLimits {
  std::uint64_t max_bytes = 0;  // of all values together; 0: nothing is stored
  // Each value in shared memory needs a descriptor. Beyond this limit, values are on the heap.
  std::size_t max_descriptors = std::numeric_limits<std::size_t>::max();
  std::uint64_t max_single_bytes = 0;  // An empty store takes one value of this size, even beyond `max_bytes`.
};

// Thread-safe. Destroys values without holding its lock.
class ValueStore {
 public:
  using Value = std::shared_ptr<const StoredValue>;

  explicit ValueStore(ValueStoreLimits limits) : limits_(limits) {}
  ValueStore(const ValueStore&) = delete;
  ValueStore& operator=(const ValueStore&) = delete;

  // Returns false if the store never admits a value.
  bool keeps_values() const { return limits_.max_bytes > 0; }
  // Allows admit() to store values. Before that, nothing could read them.
  void open() { open_ = true; }

  // Returns whether there is room for a value of this size at the moment.
  bool has_room(std::uint64_t bytes) const {
    const std::uint64_t used = room_->bytes;
    return used + bytes <= limits_.max_bytes || (used == 0 && bytes <= limits_.max_single_bytes);
  }
  // Returns whether there is room for the value. If so, its memory counts until it is destroyed.
  bool admit(const StoredValue& value);
  // Creates a value from `bytes` and admits it. Returns null and leaves `bytes` unchanged if there is no room.
  Value admit(std::string& bytes);

  // Stores the value under its name, for `client`.
  void hold(ClientId client, ValueName name, Value value);
  // Returns null if the value is not stored.
  Value find(ValueName name) const;
  // Returns whether the value is stored, but not for this client.
  bool belongs_to_another(ValueName name, ClientId client) const;
  // Removes these values. Ignores unknown names.
  void free(std::span<const ValueName> names);
  // Removes all values of the client.
  void drop(ClientId client);
  // Removes all values and returns them, so that the caller can destroy them without a lock.
  std::vector<Value> clear();

  // Returns the number of values with a name.
  std::size_t count() const;
  // Returns the size of all values that are admitted, held or being read.
  std::uint64_t bytes() const { return room_->bytes; }

 private:
  // The resources in use. Outlives the store, because values do.
  struct Room {
    std::atomic<std::uint64_t> bytes{0};
    std::atomic<std::size_t> descriptors{0};
  };
  struct Held {
    ClientId client{};
    Value value;
  };

  // Returns the room for a value, which it gives back when it is destroyed. Null if there is none.
  std::shared_ptr<void> take_room(std::uint64_t bytes, std::size_t descriptors);

  const ValueStoreLimits limits_;
  const std::shared_ptr<Room> room_ = std::make_shared<Room>();
  std::atomic<bool> open_{false};
  mutable detail::Mutex mutex_;
  std::map<ValueName, Held> held_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::worker
