// exchange() with one shard. persist/exchange_mail_test.cpp has several.
#include "tests/runtime/stream_support.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests

TEST(Exchange, OnlyPassesElementsOnWithoutShards) {
  Stream<int> source;
  int keys = 0;
  auto out = source.exchange([&keys](int /*x*/) { return ++keys; }).exchange().sink_to_vector();
  for (int x = 0; x < 3; ++x) source.emit(x);
  EXPECT_THAT(out.values(), ElementsAre(0, 1, 2));
  EXPECT_EQ(keys, 0);
}

TEST(Exchange, PassesElementsWithoutAnEncodingAndTheEnd) {
  Stream<const int*> source;
  auto out = source.exchange().total().count().sink_to_vector();
  source.emit(nullptr);
  source.close();
  EXPECT_THAT(out.values(), ElementsAre(1U));
}

}  // namespace
}  // namespace penstock
