// Keys with views, keys of different types and missing values give on workers what they give locally.
#include <functional>
#include <limits>
#include <string_view>
#include <tuple>

#include "tests/client/block_case.hpp"

namespace penstock::blocks {
namespace {

struct NoteAndShop {
  auto operator()(const Sale& sale) const { return std::tie(sale.note, sale.shop); }
};
struct NoteView {
  std::string_view operator()(const Sale& sale) const { return sale.note; }
};
// No sale of the shop 0 has one.
std::optional<double> tip_of(const Sale& sale) {
  return sale.shop * sale.id % 3 != 0 ? std::optional(sale.price) : std::nullopt;
}
std::int64_t wide_shop(const Sale& sale) { return sale.shop + (std::int64_t{sale.id % 2} << 32); }

class KeysOnWorkers : public BlockCase {
 protected:
  // `build` returns a stream whose elements can be JSON.
  template <class Build>
  Lines compare(const Build& build) {
    const auto lines_of = [&](const auto& place) {
      const auto sales = read_sales(path_, true);
      const auto lines =
          build(place(sales)).gather().map([](const auto& each) { return to_json(each); }).sink_to_vector();
      EXPECT_EQ(run(sales), 0);
      return lines.values();
    };
    Lines local = lines_of([](const Stream<Sale>& sales) { return sales; });
    EXPECT_EQ(difference(lines_of([this](const Stream<Sale>& sales) { return sales.scatter(client); }), local), "");
    return local;
  }

 private:
  Dice dice_{1};
  std::string path_ = write(random_file({.is_csv = true, .rows = 3000}, dice_));
};

TEST_F(KeysOnWorkers, FoldTiedKeysViewsAndMissingValues) {
  const Lines totals = compare([](const auto& sales) {
    return sales.by(NoteAndShop())
        .aggregate_all(of_window.sum(tip_of), of_window.min(tip_of), of_window.max(NoteView()));
  });
  EXPECT_EQ(std::ranges::count(totals, R"({"key":["n0",0],"value":[null,null,"n0"]})"), 1);
}

TEST_F(KeysOnWorkers, KeepStatesAndDropDuplicates) {
  const auto count = [](int sum, const Sale& /*sale*/) { return sum + 1; };
  const auto step = [](int& sum, const Sale& /*sale*/) { return ++sum; };
  EXPECT_EQ(compare([&](const auto& sales) { return sales.keyed_accumulate(NoteView(), count, 0); }).size(), 3000U);
  EXPECT_EQ(compare([&](const auto& sales) { return sales.keyed_process(NoteView(), 0, step); }).size(), 3000U);
  const auto zero = [](const Sale& sale) { return std::pair(sale.id % 2 == 0 ? 0.0 : -0.0, "same"); };
  EXPECT_EQ(compare([&](const auto& sales) { return sales.unique(zero); }).size(), 1U);
}

TEST_F(KeysOnWorkers, LookUpOnlyEqualKeys) {
  const Lines pairs = compare([](const auto& sales) {
    return sales.look_up(from_iterable(std::vector{0, 1, 2, 3, 4})).by(wide_shop, std::identity());
  });
  EXPECT_EQ(std::ranges::count_if(pairs, [](const std::string& line) { return line.ends_with("null]"); }), 1500);
}

}  // namespace
}  // namespace penstock::blocks
