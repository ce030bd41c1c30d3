// A set of values that have only a <. Like a FlatSet, it can visit the values that were added last.
#pragma once

#include <algorithm>
#include <cstddef>
#include <set>
#include <utility>
#include <vector>

namespace penstock::detail {

// A std::set that also remembers the order in which its values were inserted. A copy has the same order. begin() and
// end() follow the order of <, so the encoding is that of a std::set.
template <class K>
class ArrivalSet {
 public:
  using key_type = K;
  using value_type = K;
  using iterator = typename std::set<K>::const_iterator;

  ArrivalSet() = default;
  ArrivalSet(const ArrivalSet& other) {
    other.each_after(0, [this](const K& value) { insert(value); });
  }
  ArrivalSet(ArrivalSet&&) noexcept = default;
  ArrivalSet& operator=(const ArrivalSet& other) {
    if (this != &other) *this = ArrivalSet(other);
    return *this;
  }
  ArrivalSet& operator=(ArrivalSet&&) noexcept = default;
  ~ArrivalSet() = default;

  std::size_t size() const { return values_.size(); }
  iterator begin() const { return values_.begin(); }
  iterator end() const { return values_.end(); }
  bool contains(const K& value) const { return values_.contains(value); }

  template <class Value>
  iterator insert(Value&& value) {
    // Room is reserved first, so that no value can be missing from the order.
    if (order_.size() == order_.capacity()) order_.reserve(std::max<std::size_t>(1, 2 * order_.size()));
    const auto [position, is_new] = values_.insert(std::forward<Value>(value));
    if (is_new) order_.push_back(position);
    return position;
  }
  iterator emplace_hint(iterator /*hint*/, K value) { return insert(std::move(value)); }
  void clear() { *this = ArrivalSet(); }

  // Calls visit(value) in the order of insertion, except for the first `skipped` values.
  template <class Visit>
  void each_after(std::size_t skipped, const Visit& visit) const {
    for (std::size_t i = skipped; i < order_.size(); ++i) visit(*order_[i]);
  }

 private:
  std::set<K> values_;
  std::vector<iterator> order_;
};

}  // namespace penstock::detail
