// Replacements for EXPECT_THAT(), ASSERT_THAT() and ElementsAre() of gMock, which generate about a hundred functions for
// each combination of a matcher and a type. The tests use them more than a thousand times.
#pragma once

#include <gmock/gmock.h>

#include <concepts>
#include <initializer_list>
#include <ostream>
#include <sstream>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

namespace penstock::matchers {

template <class Value>
class EqualElements {
 public:
  using is_gtest_matcher = void;

  explicit EqualElements(std::initializer_list<Value> expected) : expected_(expected) {}

  template <class Container>
  bool MatchAndExplain(const Container& actual, std::ostream*) const {
    std::size_t count = 0;
    for (const auto& element : actual) {
      if (count == expected_.size() || !matches(element, expected_[count++])) return false;
    }
    return count == expected_.size();
  }
  void DescribeTo(std::ostream* out) const { *out << "has the elements " << *this; }
  void DescribeNegationTo(std::ostream* out) const { *out << "does not have the elements " << *this; }
  friend std::ostream& operator<<(std::ostream& out, const EqualElements& matcher) {
    const char* separator = "{ ";
    for (const Value& value : matcher.expected_)
      out << std::exchange(separator, ", ") << ::testing::PrintToString(value);
    return out << " }";
  }

 private:
  template <class Element>
  static bool matches(const Element& element, const Value& expected) {
    if constexpr (requires { typename Value::is_gtest_matcher; }) {
      return expected.MatchAndExplain(element, nullptr);
    } else if constexpr (std::is_convertible_v<Value, Element>) {
      const Element& converted = expected;  // as in gMock
      return element == converted;
    } else {
      return element == expected;
    }
  }

  std::vector<Value> expected_;
};

template <class Value>
inline constexpr bool kIsPlainValue = std::equality_comparable<Value>;
template <class Value>
inline constexpr bool kIsPlainValue<EqualElements<Value>> = true;

// Values of one type compile quickly. Other arguments, such as matchers, are passed to gMock. This is an object, so that
// calls with gMock's matchers do not find gMock's function too.
inline constexpr struct ElementsAreFunction {
  template <class First, class... Others>
  auto operator()(First first, Others... others) const {
    if constexpr (kIsPlainValue<First> && (std::is_same_v<First, Others> && ...)) {
      return EqualElements<First>(std::initializer_list<First>{first, others...});
    } else {
      return ::testing::ElementsAre(first, others...);
    }
  }
} ElementsAre;

template <class Matcher>
::testing::AssertionResult mismatch(const char* text, const Matcher& matcher, const std::string& actual) {
  std::ostringstream expected;
  matcher.DescribeTo(&expected);
  return ::testing::AssertionFailure() << "Value of: " << text << "\nExpected: " << expected.str()
                                       << "\n  Actual: " << actual;
}

// Calls the matcher directly if that is possible. gMock always converts it to a Matcher<T> first.
template <class T, class Matcher>
::testing::AssertionResult check(const char* text, const char*, const T& value, const Matcher& matcher) {
  return ::testing::internal::MakePredicateFormatterFromMatcher(matcher)(text, value);
}
template <class T, class Value>
::testing::AssertionResult check(const char* text, const char*, const T& value, const EqualElements<Value>& matcher) {
  if (matcher.MatchAndExplain(value, nullptr)) return ::testing::AssertionSuccess();
  return mismatch(text, matcher, ::testing::PrintToString(value));
}
template <class T, class Impl>
::testing::AssertionResult check(const char* text, const char*, const T& value,
                                 const ::testing::PolymorphicMatcher<Impl>& matcher) {
  ::testing::StringMatchResultListener reason;
  if (matcher.impl().MatchAndExplain(value, &reason)) return ::testing::AssertionSuccess();
  if constexpr (std::is_invocable_v<const T&>) {
    return mismatch(text, matcher.impl(), "a function " + reason.str());
  } else {
    return mismatch(text, matcher.impl(), ::testing::PrintToString(value) + " " + reason.str());
  }
}

}  // namespace penstock::matchers

#undef EXPECT_THAT
#undef ASSERT_THAT
#define EXPECT_THAT(value, matcher) EXPECT_PRED_FORMAT2(::penstock::matchers::check, value, matcher)
#define ASSERT_THAT(value, matcher) ASSERT_PRED_FORMAT2(::penstock::matchers::check, value, matcher)
