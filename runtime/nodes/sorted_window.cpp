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
    bool nan;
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

  void add(R value) {
    order.make_room();
    if (is_nan(value)) {
      order.push({tree.end(), true});
      ++nans;
    } else {
      order.push({tree.insert({value, number++}).first, false});
    }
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
R SortedWindow<R>::append_number(const aggregates::Quantile& quantile, R value, bool replaces_oldest) {
  State& state = *state_;
  state.add(value);
  if (replaces_oldest) drop_oldest(quantile);
  return state.nans > 0 ? kNan<R> : state.value_at(quantile.q);
}

template <class R>
void SortedWindow<R>::drop_oldest(const aggregates::Quantile&) {
  const auto& oldest = state_->order.front();
  if (oldest.nan) {
    --state_->nans;
  } else {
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
      state_->add(values.read());
    } else {
      values.write(state_->order[i].nan ? kNan<R> : state_->order[i].entry->first);
    }
  }
}

template class SortedWindow<double>;
template class SortedWindow<long double>;

}  // namespace penstock::detail
