#include "tests/support/elements_are.hpp"

#include <string>
#include <vector>

namespace penstock::matchers {
namespace {

using ::testing::Not;

TEST(ElementsAreMatcher, NeedsTheSameElementsInTheSameOrder) {
  const std::vector<long> numbers{1, 2};
  EXPECT_THAT(numbers, ElementsAre(1, 2));
  for (const auto& other : {ElementsAre(1), ElementsAre(1, 2, 3), ElementsAre(2, 1), ElementsAre(1, 3)}) {
    EXPECT_THAT(numbers, Not(other));
  }
  EXPECT_THAT(std::vector<long>(), Not(ElementsAre(1)));
}

TEST(ElementsAreMatcher, ComparesAndDescribesNestedLists) {
  using Lists = std::vector<std::vector<std::string>>;
  const auto matcher = ElementsAre(ElementsAre("a"), ElementsAre("b", "c"));
  EXPECT_THAT((Lists{{"a"}, {std::string("b"), "c"}}), matcher);
  EXPECT_THAT((Lists{{"a"}, {"b"}}), Not(matcher));
  EXPECT_EQ(::testing::DescribeMatcher<Lists>(matcher), R"(has the elements { { "a" }, { "b", "c" } })");
}

}  // namespace
}  // namespace penstock::matchers
