// Finds the most frequent keys of a node, which the dashboard shows with the option show_elements
// (element_samples.hpp). A stream may have millions of keys, so the algorithm of Misra and Gries keeps only a limited
// number of counters.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace penstock::detail {

// Counts the elements of each key. The counts are exact up to kMostCounted different keys. Beyond that, it drops the
// rarer half of the keys, so a count may lack up to 2 / kMostCounted of all elements. Keys with the same hash count as
// one. It is not thread-safe.
class FrequentKeys {
 public:
  static constexpr std::size_t kMostCounted = 1024;

  struct Key {
    std::string start;  // These are the first bytes of the key.
    std::uint64_t count = 0;
    // It grows like `count`, but each drop_rarer_half() subtracts the median credit of all keys. The key is dropped
    // when its credit is used up.
    std::uint64_t credit = 0;
  };

  void add(std::string_view key, std::uint64_t elements);
  void add(const FrequentKeys& other);
  // Notes that a count comes from a sample of the elements.
  void note_estimate() { is_exact_ = false; }

  // Returns up to `most` keys, the most frequent first.
  std::vector<Key> top(std::size_t most) const;
  std::uint64_t elements() const { return elements_; }
  bool is_exact() const { return is_exact_; }

 private:
  void drop_rarer_half();

  std::unordered_map<std::size_t, Key> by_hash_;
  std::uint64_t elements_ = 0;
  bool is_exact_ = true;
};

}  // namespace penstock::detail
