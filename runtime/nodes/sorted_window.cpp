#include "penstock/detail/nodes/sorted_window.hpp"

#include <cmath>
#include <cstdint>
#include <ext/pb_ds/assoc_container.hpp>
#include <ext/pb_ds/tree_policy.hpp>
#include <functional>
#include <utility>
#include <vector>

#include "penstock/aggregates.hpp"
#include "penstock/detail/nodes/fifo.hpp"

namespace penstock::detail {

double square_root(double value) { return std::sqrt(value); }
long double square_root(long double value) { return std::sqrt(value); }

namespace {

template <class R>
R between(R below, R above, R fraction) {
  return std::isinf(below) || std::isinf(above) ? below + above
                                                : std::lerp(below, above, fraction);  // lerp() needs finite numbers
}

}  // namespace

double interpolate(double below, double above, double fraction) { return between(below, above, fraction); }
long double interpolate(long double below, long double above, long double fraction) {
  return between(below, above, fraction);
}

// The tree comes from the policy-based data structures of libstdc++, the standard library of every supported compiler.
template <class R>
struct SortedWindow<R>::State {
  // The number distinguishes equal values.
  using Tree =
      __gnu_pbds::tree<std::pair<R, std::uint64_t>, __gnu_pbds::null_type, std::less<std::pair<R, std::uint64_t>>,
                       __gnu_pbds::rb_tree_tag, __gnu_pbds::tree_order_statistics_node_update>;
  struct Item {
    typename Tree::iterator entry;
    bool nan;  // otherwise the end of the tree stands for an empty value
  };

  R value_at(double q) const {
    const double position = q * static_cast<double>(tree.size() - 1);
    const double whole = std::floor(position);
    auto entry = tree.find_by_order(static_cast<std::size_t>(whole));
    const R below = entry->first;
    const auto fraction = static_cast<R>(position - whole);
    if (fraction == 0) return below;  // returns early, because the next value may be infinite or missing
    return interpolate(below, (++entry)->first, fraction);
  }

  Tree tree;
  Fifo<Item> order;  // oldest first
  std::uint64_t number = 0;
  std::size_t nans = 0;
};

template <class R>
SortedWindow<R>::SortedWindow() : state_(new State()) {}
template <class R>
SortedWindow<R>::~SortedWindow() = default;

template <class R>
std::size_t SortedWindow<R>::size() const {
  return state_->order.size();
}

template <class R>
void SortedWindow<R>::add(std::optional<R> value) {
  State& state = *state_;
  state.order.make_room();
  if (value && !is_nan(*value)) return state.order.push({state.tree.insert({*value, state.number++}).first, false});
  state.order.push({state.tree.end(), value.has_value()});
  if (value) ++state.nans;
}

template <class R>
std::optional<R> SortedWindow<R>::at(std::size_t index) const {
  const auto& item = state_->order[index];
  if (item.nan) return kNan<R>;
  return item.entry != state_->tree.end() ? std::optional(item.entry->first) : std::nullopt;
}

template <class R>
std::optional<R> SortedWindow<R>::append_number(const aggregates::Quantile& quantile, std::optional<R> value,
                                                bool replaces_oldest) {
  add(value);
  if (replaces_oldest) drop_oldest(quantile);
  if (state_->nans > 0) return kNan<R>;
  return state_->tree.empty() ? std::nullopt : std::optional(state_->value_at(quantile.q));
}

template <class R>
void SortedWindow<R>::drop_oldest(const aggregates::Quantile&) {
  const auto& oldest = state_->order.front();
  if (oldest.nan) {
    --state_->nans;
  } else if (oldest.entry != state_->tree.end()) {
    state_->tree.erase(oldest.entry);
  }
  state_->order.pop();
}

template <class R>
void SortedWindow<R>::clear() {
  state_->order.clear();
  state_->tree.clear();
  state_->nans = 0;
}

template <class R>
void SortedWindow<R>::saves(SavedState& saved, const SavedValues<R>& values) {
  const std::size_t count = saved.count(size());
  for (std::size_t i = 0; i < count; ++i) {
    if (saved.is_loading()) {
      add(values.read());
    } else {
      values.write(at(i).value_or(kNan<R>));
    }
  }
}

template class SortedWindow<double>;
template class SortedWindow<long double>;

}  // namespace penstock::detail
