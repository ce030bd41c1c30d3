#include "runtime/sources/folder/rewritten_objects.hpp"

#include <utility>

namespace penstock::detail {
namespace {

constexpr std::size_t kMostIndexedObjects = 100'000;
// A search looks only at this many of the newest objects that have the same size.
constexpr std::size_t kMostComparedObjects = 64;
// Smaller objects often have the same size by chance, so they must have the same opening too.
constexpr std::uint64_t kLeastTellingSize = 4096;

}  // namespace

void RewrittenObjects::add(Object object) {
  if (object.records == 0) return;
  const Key key{object.size, object.records, object.opening};
  oldest_first_.push_back(objects_.emplace(key, std::move(object)));
  if (oldest_first_.size() <= kMostIndexedObjects) return;
  objects_.erase(oldest_first_.front());
  oldest_first_.pop_front();
}

const RewrittenObjects::Object* RewrittenObjects::twin_of(const Object& object,
                                                          absl::FunctionRef<bool(const Object&)> is_wanted) const {
  const auto search = [&](std::uint64_t least_opening, std::uint64_t most_opening) -> const Object* {
    const auto first = objects_.lower_bound({object.size, object.records, least_opening});
    auto next = objects_.upper_bound({object.size, object.records, most_opening});
    for (std::size_t compared = 0; next != first && compared < kMostComparedObjects; ++compared) {
      const Object& other = (--next)->second;
      if (other.name != object.name && other.etag != object.etag && is_wanted(other)) return &other;
    }
    return nullptr;
  };
  const Object* const twin = object.opening != 0 ? search(object.opening, object.opening) : nullptr;
  if (twin != nullptr || object.size < kLeastTellingSize) return twin;
  return search(0, object.opening != 0 ? 0 : UINT64_MAX);
}

}  // namespace penstock::detail
