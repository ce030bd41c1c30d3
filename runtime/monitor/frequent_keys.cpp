// Counts the most frequent keys of a stream in limited memory, by dropping the rarer half when there are too many.
#include "runtime/monitor/frequent_keys.hpp"

#include <algorithm>
#include <tuple>

#include "runtime/monitor/element_json.hpp"

namespace penstock::detail {

void FrequentKeys::add(std::string_view key, std::uint64_t elements) {
  Key& entry = by_hash_[std::hash<std::string_view>()(key)];
  if (entry.count == 0) entry.start = key.substr(0, kLongestShownJson);
  entry.count += elements;
  entry.credit += elements;
  elements_ += elements;
  if (by_hash_.size() > kMostCounted) drop_rarer_half();
}

void FrequentKeys::add(const FrequentKeys& other) {
  for (const auto& [hash, key] : other.by_hash_) {
    Key& entry = by_hash_[hash];
    entry = {key.start, entry.count + key.count, entry.credit + key.credit};
  }
  elements_ += other.elements_;
  is_exact_ = is_exact_ && other.is_exact_;
}

void FrequentKeys::drop_rarer_half() {
  std::vector<std::uint64_t> credits;
  credits.reserve(by_hash_.size());
  for (const auto& [hash, key] : by_hash_) credits.push_back(key.credit);
  const auto median = credits.begin() + std::ssize(credits) / 2;
  std::ranges::nth_element(credits, median);
  std::erase_if(by_hash_, [&](const auto& entry) { return entry.second.credit <= *median; });
  for (auto& [hash, key] : by_hash_) key.credit -= *median;
  is_exact_ = false;
}

std::vector<FrequentKeys::Key> FrequentKeys::top(std::size_t most) const {
  std::vector<Key> keys;
  keys.reserve(by_hash_.size());
  for (const auto& [hash, key] : by_hash_) keys.push_back(key);
  std::ranges::sort(keys,
                    [](const Key& a, const Key& b) { return std::tie(b.count, a.start) < std::tie(a.count, b.start); });
  keys.resize(std::min(keys.size(), most));
  return keys;
}

}  // namespace penstock::detail
