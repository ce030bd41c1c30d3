#include "penstock/detail/tasks/shared_values.hpp"

#include <atomic>
#include <limits>
#include <map>
#include <optional>
#include <vector>

#include "penstock/detail/mutex.hpp"
#include "penstock/detail/tasks/task_host.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {
namespace {

// All entries that have had a name share this, because they have the same value.
struct Decoded {
  std::atomic<bool> has_any{false};
  Mutex mutex;
  std::map<const void*, DecodedValue> by_tag PENSTOCK_GUARDED_BY(mutex);
};

struct Entry {
  std::string_view bytes;
  std::shared_ptr<const void> owner;  // of `bytes`; null after they were decoded. Requires the lock of `decoded`.
  std::uint64_t used = 0;             // value of Table::moment_ at the last use
  std::shared_ptr<Decoded> decoded = {};
};
using EntryPtr = std::shared_ptr<Entry>;

class Table {
 public:
  EntryPtr find(const std::string& name) {
    const MutexLock lock(mutex_);
    const auto found = entries_.find(name);
    if (found == entries_.end()) return nullptr;
    found->second->used = ++moment_;
    return found->second;
  }

  void put(const std::string& name, EntryPtr entry) {
    std::vector<EntryPtr> gone;  // destroyed without the lock
    const MutexLock lock(mutex_);
    entry->used = ++moment_;
    bytes_ += entry->bytes.size();
    EntryPtr& slot = entries_[name];
    entry->decoded = slot ? slot->decoded : std::make_shared<Decoded>();
    if (slot) bytes_ -= slot->bytes.size();
    gone.push_back(std::exchange(slot, std::move(entry)));
    while (bytes_ > most_ && entries_.size() > 1) gone.push_back(remove(least_used()));
  }

  void drop(const std::string& name) {
    EntryPtr gone;  // destroyed without the lock
    const MutexLock lock(mutex_);
    if (const auto found = entries_.find(name); found != entries_.end()) gone = remove(found);
  }

  void limit(std::uint64_t bytes) {
    const MutexLock lock(mutex_);
    most_ = bytes;
  }

  std::size_t count() {
    const MutexLock lock(mutex_);
    return entries_.size();
  }

 private:
  using Entries = std::map<std::string, EntryPtr>;

  Entries::iterator least_used() PENSTOCK_REQUIRES(mutex_) {
    auto least = entries_.begin();
    for (auto it = entries_.begin(); it != entries_.end(); ++it) {
      if (it->second->used < least->second->used) least = it;
    }
    return least;
  }
  EntryPtr remove(Entries::iterator at) PENSTOCK_REQUIRES(mutex_) {
    EntryPtr entry = std::move(at->second);
    bytes_ -= entry->bytes.size();
    entries_.erase(at);
    return entry;
  }

  Mutex mutex_;
  Entries entries_ PENSTOCK_GUARDED_BY(mutex_);
  std::uint64_t bytes_ PENSTOCK_GUARDED_BY(mutex_) = 0;
  std::uint64_t most_ PENSTOCK_GUARDED_BY(mutex_) = std::numeric_limits<std::uint64_t>::max();
  std::uint64_t moment_ PENSTOCK_GUARDED_BY(mutex_) = 0;
};

// Never destroyed, because detached threads may use it while the process exits.
Table& shared_table() {
  static auto& table = *new Table;
  return table;
}

}  // namespace

DecodedValue shared_value(const std::string& name, const void* tag,
                          const std::function<DecodedValue(Decoder)>& decode) {
  if (name.empty()) throw Error("this Broadcast is empty: assign the result of client.broadcast() to it");
  const EntryPtr entry = shared_table().find(name);
  if (!entry) throw MissingSharedValue(name);
  std::optional<TaskSetup> setup;  // also while another thread decodes
  if (!entry->decoded->has_any) setup.emplace("the decoding of a broadcast value");
  const MutexLock lock(entry->decoded->mutex);
  auto& value = entry->decoded->by_tag[tag];
  if (!value) {
    if (!entry->owner) throw MissingSharedValue(name);
    value = decode(Decoder(entry->bytes, entry->owner));
    entry->owner.reset();
    entry->decoded->has_any = true;
  }
  return value;
}

void SharedValue::put(std::string_view bytes, std::shared_ptr<const void> owner) const {
  if (!owner) {
    auto copy = std::make_shared<const std::string>(bytes);
    bytes = *copy;
    owner = std::move(copy);
  }
  shared_table().put(name_, std::make_shared<Entry>(Entry{bytes, std::move(owner)}));
}

SharedValue::~SharedValue() { shared_table().drop(name_); }

void limit_shared_values(std::uint64_t bytes) { shared_table().limit(bytes); }

std::size_t count_shared_values() { return shared_table().count(); }

}  // namespace penstock::detail
