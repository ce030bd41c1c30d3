// The file and the line of a lambda in the report of its node. The lambdas of the namespace penstock have none, so these
// tests are outside of it.
#include "penstock/detail/calls/lambda_location.hpp"

#include <gtest/gtest.h>

#include <string>
#include <tuple>
#include <typeinfo>
#include <vector>

#include "penstock/detail/tasks/module.hpp"
#include "penstock/stream.hpp"
#include "runtime/monitor/watch.hpp"

namespace penstock {
namespace {
Stream<int> with_lambda_of_penstock(const Stream<int>& source) {
  return source.map([](int x) { return x; });
}
}  // namespace
}  // namespace penstock

namespace lambda_location_test {
namespace {

using penstock::Stream;

class Reported : public penstock::NodeHandle {
 public:
  explicit Reported(const NodeHandle& node) : NodeHandle(node) {}
  std::string location() const {
    for (const auto& node : penstock::detail::report(*hold_).nodes) {
      if (node.id == life()->id()) return node.location;
    }
    return "the node is missing";
  }
};

std::string location_of(const penstock::NodeHandle& node) { return Reported(node).location(); }
std::string at_line(int line) { return "lambda_location_test.cpp:" + std::to_string(line); }
int twice(int x) { return 2 * x; }

TEST(LambdaLocation, IsTheLineOfEachCallInAChain) {
  const int line = __LINE__;
  const auto last = Stream<int>()  // the compilers differ in the line that they give to a call
                        .map([](int x) { return x; })
                        .filter([](const auto& x) { return x > 0; });
  EXPECT_EQ(location_of(last.upstreams().at(0)), at_line(line + 2));
  EXPECT_EQ(location_of(last), at_line(line + 3));
  EXPECT_EQ(last.name(), "filter");
}

TEST(LambdaLocation, IsKnownInEachNodeThatCallsAFunction) {
  const Stream<int> source;
  // clang-format off
  const int line = __LINE__;
  const std::vector<penstock::NodeHandle> nodes = {
      source.remove([](int x) { return x > 0; }),
      source.take_until([](int x) { return x > 0; }),
      source.sink([](int) {}),
      source.map([](int x, int y) { return x + y; }, 1),
      source.map_blocking([](int x) { return x; }, 2),
      source.map_batches([](const std::vector<int>& all) { return all; }),
      source.accumulate([](int sum, int x) { return sum + x; }, 0),
      source.scan([](int sum, int x) { return sum + x; }),
      source.keyed_accumulate(twice, [](int n, int) { return n; }, 0),
      source.keyed_accumulate(twice, [](int n, int) { return n; }, 0, {.max_keys = 2}),
      Stream<std::tuple<int, int>>().starmap([](int x, int y) { return x + y; }),
  };
  // clang-format on
  int next = line + 2;
  for (const auto& node : nodes) EXPECT_EQ(location_of(node), at_line(next++));
}

TEST(LambdaLocation, IsMissingForANameAFunctionAndALambdaOfPenstock) {
  const Stream<int> source;
  EXPECT_EQ(location_of(source.map([](int x) { return x; }).named("same")), "");
  EXPECT_EQ(location_of(source.map(twice)), "");
  EXPECT_EQ(location_of(source.frequencies()), "");
  EXPECT_EQ(location_of(penstock::with_lambda_of_penstock(source)), "");
}

TEST(LambdaLocation, KeepsTheOrderOfManyExtraArguments) {
  const Stream<int> source;
  const auto digits = [](int a, int b, int c, int d) { return 1000 * a + 100 * b + 10 * c + d; };
  const auto numbers = source.map(digits, 2, 3, 4).sink_to_vector();
  source.emit(1);
  EXPECT_EQ(numbers.values(), std::vector{1234});
}

TEST(LambdaLocation, NamesTheFunctionInMessages) {
  const auto same = [](int x) { return x; };
  const std::string location = location_of(Stream<int>().map(same));
  EXPECT_EQ(penstock::detail::name_of_class(typeid(same), penstock::detail::pretty_name<decltype(same)>()),
            "lambda at " + location);
}

TEST(LambdaLocation, OfClangMayBeInAFolderWithParentheses) {
  EXPECT_EQ(penstock::detail::location_of_lambda(typeid(int), "f() [F = (lambda at /copy (2)/main.cpp:12:3)]"),
            "main.cpp:12");
}

}  // namespace
}  // namespace lambda_location_test
