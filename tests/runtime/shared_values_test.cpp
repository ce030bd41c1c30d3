// The cache of broadcast values in a worker.
#include "penstock/detail/tasks/shared_values.hpp"

#include <gtest/gtest.h>

#include <thread>

namespace penstock::detail {
namespace {

TEST(SharedValues, StayDecodedIfTheyArriveAgainWhileATaskDecodesThem) {
  const SharedValue value("table");
  value.put("bytes", nullptr);
  int decoded = 0;
  const auto decode = [&](const Decoder&) {
    if (++decoded == 1) std::thread([&] { value.put("bytes", nullptr); }).join();
    return std::make_shared<const int>(42);
  };
  const DecodedValue first = shared_value("table", &decoded, decode);
  EXPECT_EQ(shared_value("table", &decoded, decode), first);
  EXPECT_EQ(decoded, 1);
}

}  // namespace
}  // namespace penstock::detail
