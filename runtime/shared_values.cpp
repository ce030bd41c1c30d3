#include "penstock/detail/shared_values.hpp"

#include <limits>
#include <map>
#include <vector>

#include "penstock/detail/mutex.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {
namespace {

struct Entry {
  std::uint64_t size = 0;  // of the encoded value
  std::uint64_t used = 0;  // value of Table::moment_ at the last use

  Mutex decoding;
  std::string_view bytes PENSTOCK_GUARDED_BY(decoding);
  std::shared_ptr<const void> owner PENSTOCK_GUARDED_BY(decoding);  // of `bytes`; null after they were decoded
  std::map<const void*, DecodedValue> decoded PENSTOCK_GUARDED_BY(decoding);  // by type tag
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
    bytes_ += entry->size;
    if (auto& slot = entries_[name]; slot) {
      bytes_ -= slot->size;
      // The value is the same, so decoded objects stay valid.
      if (slot->decoding.try_lock()) {
        const MutexLock its_lock(slot->decoding, std::adopt_lock);
        entry->decoding.assume_held();  // no other thread has the new entry yet
        entry->decoded = slot->decoded;
      }
      gone.push_back(std::exchange(slot, std::move(entry)));
    } else {
      slot = std::move(entry);
    }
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
    bytes_ -= entry->size;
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
  const MutexLock lock(entry->decoding);
  auto& value = entry->decoded[tag];
  if (!value) {
    if (!entry->owner) throw MissingSharedValue(name);
    value = decode(Decoder(entry->bytes, entry->owner));
    entry->owner.reset();
  }
  return value;
}

void SharedValue::put(std::string_view bytes, std::shared_ptr<const void> owner) const {
  auto entry = std::make_shared<Entry>();
  if (!owner) {
    auto copy = std::make_shared<const std::string>(bytes);
    bytes = *copy;
    owner = std::move(copy);
  }
  entry->decoding.assume_held();  // no other thread has the entry yet
  entry->size = bytes.size();
  entry->bytes = bytes;
  entry->owner = std::move(owner);
  shared_table().put(name_, std::move(entry));
}

SharedValue::~SharedValue() { shared_table().drop(name_); }

void limit_shared_values(std::uint64_t bytes) { shared_table().limit(bytes); }

std::size_t count_shared_values() { return shared_table().count(); }

}  // namespace penstock::detail
