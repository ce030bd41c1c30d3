// Builds random pipelines twice, on a cluster and as a local stream, and compares their results, errors and tokens.
// PENSTOCK_PIPELINES=n tries more of them.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <numeric>
#include <penstock/penstock.hpp>
#include <random>
#include <stdexcept>
#include <string>
#include <vector>

namespace penstock {
namespace {

namespace pipelines {

using Number = std::uint64_t;
enum class Step : std::uint8_t {
  kMap,
  kThrow,
  kFilter,
  kFlatten,
  kAccumulate,
  kPartition,
  kRetries,
  kSmallBatches,
  kDelay,
  kKeyed
};

struct Shape {
  std::vector<std::pair<Step, Number>> common;
  std::vector<std::vector<std::pair<Step, Number>>> branches;
  Order order;
  std::size_t in_flight;
};

Number mixed(Number x, Number by) { return (x + by) * 0x9E3779B97F4A7C15U >> 7U; }
Number or_throw(Number x, Number each) { return x % each == 0 ? throw std::runtime_error(std::to_string(x)) : x; }
std::vector<Number> spread(Number x, Number most) {
  std::vector<Number> items(x % most);
  std::iota(items.begin(), items.end(), x);
  return items;
}
Number add_or_throw(Number sum, Number x) { return sum + or_throw(x, 101); }
Number sum_of(const std::vector<Number>& all) { return std::accumulate(all.begin(), all.end(), Number{0}); }
Number key_of(Number x) { return x % 5; }
Number second_of(const std::pair<Number, Number>& pair) { return pair.second; }

Shape draw(std::mt19937_64& random) {
  bool has_flatten = false;
  const auto steps = [&](std::size_t most) {
    std::vector<std::pair<Step, Number>> all(random() % (most + 1));
    for (auto& [step, number] : all) {
      step = static_cast<Step>(random() % 2 == 0 ? random() % 3 : random() % 10);
      if (step == Step::kFlatten && std::exchange(has_flatten, true)) step = Step::kMap;
      number = 2 + random() % (random() % 2 == 0 ? 4 : 300);
    }
    return all;
  };
  Shape shape{steps(3),
              {},
              static_cast<Order>(random() % 2 == 0 ? 0 : random() % 3),
              random() % 2 == 0 ? 0 : 1 + random() % 2000};
  for (std::size_t i = 1 + random() % 2; i > 0; --i) shape.branches.push_back(steps(3));
  return shape;
}

// A local node reports its own errors. On a cluster, gather() reports those of all nodes before it.
struct Local {
  Stream<Failure> errors;
  template <class S>
  S checked(S stream) const {
    return stream.on_error(ErrorPolicy::dead_letter(errors));
  }
  template <class S>
  static S with(S stream, const TaskOptions& /*options*/) {
    return stream;
  }
};
struct Remote {
  template <class S>
  static S checked(S stream) {
    return stream;
  }
  template <class S>
  static S with(const S& stream, const TaskOptions& options) {
    return stream.with(options);
  }
};

template <class S, class Where>
S add(const S& stream, Step step, Number n, const Where& where) {
  switch (step) {
    case Step::kMap:
      return stream.map(mixed, n);
    case Step::kThrow:
      return where.checked(stream.map(or_throw, n + 5));
    case Step::kFilter:
      return stream.filter([n](Number x) { return x % n != 0; });
    case Step::kFlatten:
      return stream.map(spread, 2 + n % 9).flatten();
    case Step::kAccumulate:
      return where.checked(S(stream.accumulate(add_or_throw, Number{0})));
    case Step::kPartition:
      return stream.partition(2 + n % 5).map(sum_of);
    case Step::kRetries:
      return where.with(where.checked(stream.map(or_throw, n + 20)), {.retries = 1});
    case Step::kSmallBatches:
      return where.with(stream.map(mixed, n), {.batch = n % 8});
    case Step::kDelay:
      return stream.delay(std::chrono::seconds(0));
    case Step::kKeyed:
      return stream.keyed_accumulate(key_of, mixed, Number{0}).map(second_of);
  }
  return stream;
}

template <class S, class Where>
S add(S stream, const std::vector<std::pair<Step, Number>>& steps, const Where& where) {
  for (const auto& [step, number] : steps) stream = add(stream, step, number, where);
  return stream;
}

constexpr Number kElements = 3000;

// Returns how many tokens were released.
Number feed(const Stream<Number>& source) {
  std::atomic<Number> released{0};
  for (Number x = 1; x <= kElements; ++x) {
    source.emit(x, Token([&released] { ++released; }));
    if (x == 50 || x == 300) source.drain();  // the client learns that the tasks are short
  }
  source.close();
  source.drain();
  return released;
}

std::string text_of(const Failure& failure) {
  try {
    std::rethrow_exception(failure.error);
  } catch (const TaskRaised& raised) {
    return raised.text();
  } catch (const std::exception& other) {
    return other.what();
  }
}

struct Branch {
  std::vector<Number> values;
  std::vector<std::string> errors;

  void listen(const Stream<Number>& results, const Stream<Failure>& failures) {
    results.sink([this](Number x) { values.push_back(x); });
    failures.sink([this](const Failure& failure) { errors.push_back(text_of(failure)); });
  }
  void sort(Order order) {
    if (order != Order::kArrival) std::ranges::sort(values);
    std::ranges::sort(errors);
  }
};

void compare(const Client& client, const Shape& shape) {
  std::vector<Branch> remote(shape.branches.size());
  const Stream<Number> source;
  const auto common =
      add(source.scatter_by(key_of, client, {.max_in_flight = shape.in_flight}), shape.common, Remote());
  for (std::size_t i = 0; i < remote.size(); ++i) {
    const Stream<Failure> errors;
    remote[i].listen(add(common, shape.branches[i], Remote())
                         .gather({.order = shape.order})
                         .on_error(ErrorPolicy::dead_letter(errors)),
                     errors);
  }
  EXPECT_EQ(feed(source), kElements);

  for (std::size_t i = 0; i < remote.size(); ++i) {
    Branch local;
    const Local here;
    const Stream<Number> own;
    local.listen(add(add(own, shape.common, here), shape.branches[i], here), here.errors);
    feed(own);
    local.sort(shape.order);
    remote[i].sort(shape.order);
    EXPECT_EQ(remote[i].values, local.values);
    EXPECT_EQ(remote[i].errors, local.errors);
  }
}

}  // namespace pipelines

TEST(RandomPipelines, GiveTheSameResultsAndErrorsOnAClusterAsLocally) {
  const Client client = Client::local({.workers = 2, .dashboard = false});
  const char* const wanted = std::getenv("PENSTOCK_PIPELINES");
  for (unsigned seed = 1; seed <= (wanted != nullptr ? std::stoul(wanted) : 30) && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    std::mt19937_64 random(seed);
    pipelines::compare(client, pipelines::draw(random));
  }
}

}  // namespace
}  // namespace penstock
