// The broadcast values in this process (see broadcast.hpp). This is a cache: if a task needs a value that is missing,
// its client sends it again.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "penstock/detail/codec/encoding.hpp"
#include "penstock/detail/export.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {

// Thrown by a task that needs a value which is not in the cache.
class PENSTOCK_EXPORT MissingSharedValue {
 public:
  explicit MissingSharedValue(std::string name) : name_(std::move(name)) {}
  const std::string& name() const { return name_; }

 private:
  std::string name_;
};

// A tag for each type in each module. Types of two modules may differ even if they have the same name.
template <class T>
struct [[gnu::visibility("hidden")]] SharedType {
  inline static char tag = 0;
};

using DecodedValue = std::shared_ptr<const void>;

// Returns the value with this name. Decodes it once for each tag. Throws Error if `name` is empty, MissingSharedValue
// if the value is not in the cache, and whatever decode() throws. Thread-safe: other threads that need the same value
// wait.
PENSTOCK_EXPORT DecodedValue shared_value(const std::string& name, const void* tag,
                                          const std::function<DecodedValue(Decoder)>& decode);

// Throws std::invalid_argument if the bytes cannot be decoded as a T.
template <class T>
std::shared_ptr<const T> shared_value(const std::string& name) {
  return std::static_pointer_cast<const T>(shared_value(name, &SharedType<T>::tag, [](Decoder bytes) {
    std::shared_ptr<T> value;
    if constexpr (HasDefault<T>) {
      value = std::make_shared<T>();
    } else {
      value = std::make_shared<T>(detail::blank<T>());
    }
    bytes.read(*value);
    if (const std::string error = bytes.error(); !error.empty()) {
      throw std::invalid_argument("a broadcast value cannot be decoded: " + error);
    }
    return DecodedValue(std::move(value));
  }));
}

// The values that a task needs, as owners. A task with such arguments keeps them alive on the client, and checks that
// they are in the cache before it calls the user's function.
using Uses = std::vector<std::shared_ptr<const void>>;

template <class T>
inline constexpr bool kIsHandle = requires(const T& value) { value.prepare_for_task(); };
template <class T>
void add_uses(const T& value, Uses& uses) {
  if constexpr (kIsHandle<T>) uses.push_back(value.uses());
}
template <class T>
void prepare(const T& value) {
  if constexpr (kIsHandle<T>) value.prepare_for_task();
}

// ---- for the worker ----

// Keeps a value with this name while it exists. Thread-safe.
class PENSTOCK_EXPORT SharedValue {
 public:
  explicit SharedValue(std::string name) : name_(std::move(name)) {}
  SharedValue(const SharedValue&) = delete;
  SharedValue& operator=(const SharedValue&) = delete;
  ~SharedValue();

  // Stores encoded bytes until they are decoded. Copies them if they have no owner. Replaces an existing value.
  void put(std::string_view bytes, std::shared_ptr<const void> owner) const;

 private:
  const std::string name_;
};
// Limits the total size of all values, in encoded bytes. Beyond it, evicts the least recently used values, except the
// last one.
PENSTOCK_EXPORT void limit_shared_values(std::uint64_t bytes);
PENSTOCK_EXPORT std::size_t count_shared_values();

}  // namespace penstock::detail
