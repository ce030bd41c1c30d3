#include "penstock/detail/time/folds.hpp"

#include <cmath>

namespace penstock::detail {
namespace {

// The quantile lies at the position q * (size - 1) of the sorted values, between two of them if that is no whole
// number. Only these two values are needed, so the vector is not sorted completely.
template <class R>
R select_quantile(std::vector<R>& values, double q) {
  if (values.empty() || std::ranges::any_of(values, is_nan<R>)) return kNan<R>;
  const double position = q * static_cast<double>(values.size() - 1);
  const auto below = values.begin() + static_cast<std::ptrdiff_t>(position);
  std::nth_element(values.begin(), below, values.end());
  const auto fraction = static_cast<R>(position - std::floor(position));
  if (fraction == 0) return *below;
  return interpolate(*below, *std::min_element(below + 1, values.end()), fraction);
}

}  // namespace

double quantile_of(std::vector<double>& values, double q) { return select_quantile(values, q); }
long double quantile_of(std::vector<long double>& values, double q) { return select_quantile(values, q); }

}  // namespace penstock::detail
