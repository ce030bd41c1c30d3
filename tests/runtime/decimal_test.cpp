#include "penstock/decimal.hpp"

#include <gmock/gmock.h>

#include <string>

#include "penstock/codec.hpp"
#include "penstock/runtime.hpp"
#include "penstock/totals.hpp"

namespace penstock::decimal_tests {
namespace {

using Money = Decimal<2>;

TEST(Decimals, ReadAnyScaleThatLosesNoDigit) {
  for (const char* const text : {"12.5", "12.50", "12.500000000000000000000000", "+012.5", "1.25e1", "1250E-2"})
    EXPECT_EQ(Money(text).units(), 1250) << text;
  EXPECT_EQ(Money("-0.07").to_string(), "-0.07");
  EXPECT_EQ(Money("-0").to_string(), "0.00");
  EXPECT_EQ(Money("9999999999999999.99").to_string(), "9999999999999999.99");
  EXPECT_EQ(Decimal<0>("7").to_string(), "7");
  EXPECT_EQ(Decimal<18>("0.000000000000000001").units(), 1);
}

TEST(Decimals, RefuseWhatTheyCannotHold) {
  for (const char* const text : {"1.234", "10000000000000000", "1e400", "1e-400", "", "-", ".", "1,5", "1.2.3", "NaN"})
    EXPECT_THROW(Money{text}, Error) << text;
}

TEST(Decimals, ComputeExactly) {
  EXPECT_EQ(Money("0.10") + Money("0.20"), Money("0.30"));
  EXPECT_EQ(Money(5) - Money("5.01"), -Money("0.01"));
  EXPECT_EQ(3 * Money("19.99") * Money("0.19"), Decimal<4>("11.3943"));
  EXPECT_EQ(Decimal<4>(Money("1.5")).units(), 15'000);
  EXPECT_LT(Money("-2"), Money("1.99"));
}

TEST(Decimals, RoundAHalfAwayFromZero) {
  EXPECT_EQ(Decimal<3>("2.675").round<2>(), Money("2.68"));
  EXPECT_EQ(Decimal<3>("-2.675").round<2>(), Money("-2.68"));
  EXPECT_EQ(Decimal<3>("2.674").round<2>(), Money("2.67"));
  EXPECT_EQ(Money("2.67").round<2>(), Money("2.67"));
}

TEST(Decimals, ThrowInsteadOfOverflowing) {
  const Money largest("9999999999999999.99");
  EXPECT_THROW(largest + Money("0.01"), Error);
  EXPECT_THROW(-largest - largest, Error);
  EXPECT_THROW(largest * INT64_MAX, Error);
  EXPECT_THROW(largest * largest, Error);
  EXPECT_THROW(Decimal<3>{largest}, Error);
  EXPECT_THROW(Money{UINT64_MAX}, Error);
}

TEST(Decimals, HaveASignatureWithTheirPlaces) {
  std::string bytes;
  encode(Money("-3.10"), bytes);
  Money copy;
  EXPECT_TRUE(decode(bytes, copy).ok());
  EXPECT_EQ(copy, Money("-3.10"));
  EXPECT_NE(signature_of<Money>(), signature_of<Decimal<3>>());
}

TEST(Decimals, AreSummedAndAveragedByStreams) {
  const Stream<Money> in;
  const auto sums = in.total().sum().sink_to_vector();
  const auto means = in.total().mean().sink_to_vector();
  for (int i = 0; i < 1000; ++i) in.emit(Money("0.10"));
  in.close();
  EXPECT_EQ(sums.values().back(), Money(100));
  EXPECT_EQ(means.values().back(), 0.1);
}

}  // namespace
}  // namespace penstock::decimal_tests
