// s.by(key, options), s.total(): compute aggregates of the whole stream, and emit them at its end.
//
//   in   -b--a--b--b--|
//   out  -------------1a,3b|      by(letter).count()
//
// Call one of these next:
//
//   .count() .sum() .mean() .min() .max() .first() .last() .variance() .standard_deviation() .quantile(q)
//   .count_distinct() .top(n, score) .min_by(score) .max_by(score) .aggregate(a) .collect() .aggregate_all(several...)
//
// They work as in windows.hpp, also between scatter() and gather(). The elements need no event time, and none of them is late.
// If they have times, first() and last() go by these. The results have no event time.
//
// After by(), each result is a KeyedTotal. The results are sorted by key. Keys without < come in the order of their first
// elements. After total(), the one result is the value itself. If there was no element, a count, a sum, top() and collect()
// give 0 or an empty vector, and the other aggregates give no result.
//
// If a source has no end, the log has a warning. If the input has failed, nothing is emitted: see run.hpp. The node holds the
// tokens (token.hpp) of its elements until the end.
//
// Parameters:
// - key: a function of the element, or a pointer to a member. Its result needs std::hash and ==, or <.
// - options.max_keys: the number of keys that the node can store. Default: 10 million.
//
// Errors: throws Error for invalid options, or after a window with revisions. The node's error policy (failure.hpp) applies if
// one of your functions throws. An element that would exceed max_keys fails with an outage: see Unavailable in error.hpp.
//
// Thread safety: your functions run on the graph's loop or, without a loop, on the thread that calls emit(). After scatter(),
// they may run on workers: see distributed_event_time.hpp.
//
// Example:
//
//   hits.by(&Hit::url).count().sink([](const auto& total) { std::cout << total.key << ' ' << total.value << '\n'; });
//   hits.total().mean(&Hit::seconds).sink([](double mean) { std::cout << mean << '\n'; });
#pragma once

#include <type_traits>
#include <utility>

#include "penstock/detail/time/fold_aggregates.hpp"
#include "penstock/detail/time/total_node.hpp"

namespace penstock {

// The result of by(key) for one key. to_csv() and to_jsonl() can write it.
template <class K, class V>
struct KeyedTotal {
  K key;
  V value;

  // For a function that names the types with views, such as std::string_view for the key.
  template <class OtherKey, class Other>
    requires(detail::ConvertsBack<std::pair<K, V>, std::pair<OtherKey, Other>>)
  operator KeyedTotal<OtherKey, Other>() const {  // NOLINT(google-explicit-constructor)
    return {key, value};
  }
};

// The result of by() and total(). It is not a node yet: each of its aggregates creates one. `Where` adds that node to a
// local or a distributed stream.
template <class T, class Key, class Where = detail::InThisProcess>
class StreamTotals : public detail::FoldAggregates<StreamTotals<T, Key, Where>, T> {
 public:
  StreamTotals(const Stream<T>& stream, Key key, const TotalOptions& options, Where where = {})
      : stream_(stream), key_(std::move(key)), options_(options), where_(std::move(where)) {
    options.max_keys.at_least(1, "by(): max_keys");
    detail::refuse_revisions(kHasKey ? "by" : "total", *stream.pin());
  }

 private:
  friend class detail::FoldAggregates<StreamTotals, T>;
  static constexpr bool kHasKey = !std::is_same_v<Key, detail::Unkeyed>;

  template <class Measure>
  auto make_node(Measure measure) const {
    // A key function that does not fit gets one compiler error, and refused_stream() avoids further ones.
    if constexpr (detail::KeyCall<Key, T>::kFits) {
      using Fold = detail::Fold<T, Measure, false>;
      using Value = typename Fold::Result;
      using Out = std::conditional_t<kHasKey, KeyedTotal<detail::KeyOf<Key, T>, Value>, Value>;
      using Node = detail::TotalNode<T, Key, Fold, Out>;
      return
          typename Where::template Results<Out>(where_.template add<Node>(stream_, options_, key_, std::move(measure)));
    } else {
      return detail::refused_stream();
    }
  }

  Stream<T> stream_;
  Key key_;
  TotalOptions options_;
  [[no_unique_address]] Where where_;
};

template <class T>
template <class Key>
auto Stream<T>::by(Key key, const TotalOptions& options) const {
  return StreamTotals<T, Key>(*this, std::move(key), options);
}

template <class T>
auto Stream<T>::total() const {
  return by(detail::Unkeyed());
}

}  // namespace penstock
