// Keeps what a thread has derived from a schema and a C++ type, so that a message needs neither a lock nor a comparison of names.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>

#include "runtime/connectors/schemas/registry_client.hpp"

namespace penstock::schemas {

// Returns the result of make() for this registry, type and schema. make() returns a std::unique_ptr<Plan>, and is called again
// after an exception. The result is valid until the thread's next call for the same Plan.
template <class Plan, class Make>
const Plan& cached_plan(std::uint64_t registry, const void* type, std::string_view schema, const Make& make) {
  constexpr std::size_t kMostKeyBytes = std::size_t{16} << 20;
  using Plans = std::map<std::tuple<std::uint64_t, const void*, std::string>, std::unique_ptr<Plan>, std::less<>>;
  struct Cache {
    Plans plans;
    const typename Plans::value_type* last = nullptr;
    std::size_t key_bytes = 0;
  };
  static thread_local Cache cache;
  const std::tuple key(registry, type, schema);
  if (cache.last != nullptr && cache.last->first == key) [[likely]]
    return *cache.last->second;
  auto found = cache.plans.find(key);
  if (found == cache.plans.end()) {
    std::unique_ptr<Plan> plan = make();
    if (cache.plans.size() == kMostCachedSchemas || cache.key_bytes > kMostKeyBytes) cache = {};
    cache.key_bytes += schema.size();
    found = cache.plans.emplace(std::tuple(registry, type, std::string(schema)), std::move(plan)).first;
  }
  cache.last = &*found;
  return *found->second;
}

}  // namespace penstock::schemas
