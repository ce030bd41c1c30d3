#include "tests/support/matchers.hpp"

#include <gtest/gtest-spi.h>

#include <stdexcept>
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

TEST(ExpectThat, FailsWithTheExpectedAndTheActualValue) {
  const std::vector<int> numbers{1, 2};
  EXPECT_NONFATAL_FAILURE(EXPECT_THAT(numbers, ElementsAre(1, 3)),
                          "Value of: numbers\nExpected: has the elements { 1, 3 }\n  Actual: { 1, 2 }");
  EXPECT_NONFATAL_FAILURE(EXPECT_THAT(numbers, ::testing::IsEmpty()), "Expected: is empty\n  Actual: { 1, 2 }");
  EXPECT_NONFATAL_FAILURE(EXPECT_THAT(numbers, ::testing::SizeIs(1)), "Actual: { 1, 2 }");
  const auto fails = [] { throw std::runtime_error("this"); };
  EXPECT_NONFATAL_FAILURE(
      EXPECT_THAT(fails, ::testing::ThrowsMessage<std::runtime_error>(::testing::HasSubstr("that"))),
      "Actual: a function throws an exception");
}

TEST(AssertThat, EndsTheTest) {
  EXPECT_FATAL_FAILURE(ASSERT_THAT(std::string("this"), ::testing::HasSubstr("that")), "Actual: \"this\"");
}

}  // namespace
}  // namespace penstock::matchers
