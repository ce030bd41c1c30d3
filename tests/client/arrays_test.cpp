// Large values that processes of one machine share without copying them.
#include <gtest/gtest.h>

#include <array>
#include <numeric>
#include <penstock/penstock.hpp>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "proto/values/shared_bytes.hpp"

namespace penstock::arrays {
namespace {

using Numbers = Array<double>;

constexpr std::size_t kMany = 100'000;  // 800 kB

std::vector<double> many(double first = 0) {
  std::vector<double> numbers(kMany);
  std::iota(numbers.begin(), numbers.end(), first);
  return numbers;
}
constexpr double kSum = kMany * (kMany - 1.0) / 2;

double sum(std::span<const double> numbers) { return std::accumulate(numbers.begin(), numbers.end(), 0.0); }

struct Matrix {
  std::string name;
  int rows = 0;
  Numbers elements;
};

Matrix twice(const Matrix& matrix) {
  auto elements = Numbers::make(matrix.elements.size());
  std::ranges::transform(matrix.elements, elements.writable().begin(), [](double x) { return 2 * x; });
  return {matrix.name + "!", matrix.rows, elements};
}

class Arrays : public testing::TestWithParam<LocalOptions::Workers> {
 protected:
  Client client = Client::local({.mode = GetParam(), .workers = 2, .dashboard = false});
};

TEST_P(Arrays, AreReadInPlace) {
  EXPECT_EQ(client.submit(sum, many()).get(), kSum);
  EXPECT_EQ(client.submit(sum, Numbers(many())).get(), kSum);
  EXPECT_EQ(client
                .submit([](std::string_view text, char x) { return std::ranges::count(text, x); },
                        std::string(kMany, 'x'), 'x')
                .get(),
            static_cast<std::ptrdiff_t>(kMany));
  const auto scattered = client.scatter(Numbers(many()));
  EXPECT_EQ(client.submit([](const Numbers& numbers) { return sum(numbers); }, scattered).get(), kSum);
}

TEST_P(Arrays, OfAnyKindArriveInTheirOrder) {
  std::array<double, 8192> first{};  // 64 KiB, encoded without a length
  std::array<double, 8192> second{};
  first.fill(1);
  second.fill(2);
  const auto difference = [](const std::array<double, 8192>& a, const std::array<double, 8192>& b, double x) {
    return a[8191] - b[0] + x;
  };
  EXPECT_EQ(client.submit(difference, first, second, 0.5).get(), -0.5);
  const auto later = client.submit([] {
    std::array<double, 8192> third{};
    third.fill(3);
    return third;
  });
  EXPECT_EQ(client.submit(difference, first, later, 0.5).get(), -1.5);
  EXPECT_EQ(client.submit(difference, later, first, 0.5).get(), 2.5);
}

TEST_P(Arrays, MayBeMadeOfAnArgumentOfAnotherType) {
  const std::string text(kMany, 'x');
  const auto ends = [](const std::string& all) { return all.size() + static_cast<std::size_t>(all.back() - 'x'); };
  EXPECT_EQ(client.submit(ends, text.c_str()).get(), kMany);
}

TEST_P(Arrays, AreReturnedAsTheSameMemoryEachTime) {
  const auto future = client.submit(twice, Matrix{"m", 100, many()});
  const Matrix result = future.get();
  EXPECT_EQ(result.name, "m!");
  EXPECT_EQ(result.rows, 100);
  EXPECT_EQ(sum(result.elements), 2 * kSum);
  EXPECT_EQ(future.get().elements.data(), result.elements.data());
}

TEST_P(Arrays, OutliveTheirFuturesAndTheCluster) {
  Matrix result;
  {
    const auto own = Client::local({.mode = GetParam(), .workers = 1, .dashboard = false});
    result = own.submit(twice, Matrix{"m", 100, many()}).get();
    own.submit(twice, Matrix{"n", 100, many(7)}).get();  // would use the same memory if nobody read it
  }
  EXPECT_EQ(sum(result.elements), 2 * kSum);
}

TEST_P(Arrays, OfAStreamStayValidWhileTheyAreKept) {
  std::vector<Numbers> kept;
  Stream<Matrix> source;
  source.scatter(client).map(twice).gather().sink([&](const Matrix& matrix) { kept.push_back(matrix.elements); });
  for (int i = 0; i < 50; ++i) source.emit({"m", i, many(i)});
  source.drain();
  for (int i = 0; i < 50; ++i) {
    ASSERT_EQ(kept[static_cast<std::size_t>(i)][0], 2 * i);
    ASSERT_EQ(kept[static_cast<std::size_t>(i)][kMany - 1], 2 * (kMany - 1.0 + i));
  }
}

TEST_P(Arrays, AreSharedWithAllWorkers) {
  const auto table = client.broadcast(Numbers(many()));
  const auto look_up = [](int i, std::span<const double> all) { return all[static_cast<std::size_t>(i)]; };
  for (int i = 0; i < 20; ++i) EXPECT_EQ(client.submit(look_up, i, table).get(), i);
}

TEST_P(Arrays, CanBeThousands) {
  std::vector<Future<Numbers>> futures;
  for (int i = 0; i < 3000; ++i) {
    futures.push_back(client.submit([](int first) { return Numbers(std::vector<double>(9000, first)); }, i));
  }
  const auto all = client.gather(futures);
  for (int i = 0; i < 3000; ++i) ASSERT_EQ(sum(all[static_cast<std::size_t>(i)]), 9000.0 * i);
}

INSTANTIATE_TEST_SUITE_P(, Arrays, testing::Values(LocalOptions::Workers::kProcesses, LocalOptions::Workers::kThreads),
                         [](const auto& each) { return each.index == 0 ? "Processes" : "Threads"; });

TEST(ScatteredValues, StayInTheMemoryOfTheClient) {
  const auto client = Client::local({.mode = LocalOptions::Workers::kProcesses, .workers = 1, .dashboard = false});
  const std::size_t before = proto_values::shared_usage().segments;
  auto future = client.scatter(many());
  future.wait();
  EXPECT_EQ(proto_values::shared_usage().segments, before + 1);
  EXPECT_EQ(sum(future.get()), kSum);
  future = {};
  client.submit([] { return 1; }).get();
  for (int i = 0; i < 1000 && proto_values::shared_usage().segments > before; ++i)
    client.submit([] { return 1; }).get();
  EXPECT_EQ(proto_values::shared_usage().segments, before);
}

}  // namespace
}  // namespace penstock::arrays
