// Packed structs and structs with bit-fields travel like ordinary ones, and no member of a class hides in its padding.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

#include "penstock/codec.hpp"

namespace penstock::packed_test {

enum class Mode : std::uint8_t { kOff, kSlow, kFast };
struct Point {
  float x;
  float y;
};
struct Ordinary {
  char tag;
  std::int32_t count;
  Point point;
  double weights[2];
  long double total;
};
struct __attribute__((packed)) ByAttribute {
  char tag;
  std::int32_t count;
  Point point;
  double weights[2];
  long double total;
};
#pragma pack(push, 1)
struct ByPragma {
  char tag;
  std::int32_t count;
  Point point;
  double weights[2];
  long double total;
};
#pragma pack(pop)
struct __attribute__((packed)) Outer {
  bool flag : 1;
  ByAttribute inner[2];
  ByPragma last;
};
struct __attribute__((packed)) Large {
  char tag;
  double samples[20'000];
};

struct Flags {
  unsigned small : 3;
  int : 2;
  int negative : 5;
  Mode mode : 2;
  std::string name;
  std::int64_t wide : 40;
  std::vector<int> more;
};

template <class T>
std::string bytes_of(const T& value) {
  std::string bytes;
  encode(value, bytes);
  return bytes;
}

template <class T>
T decoded(const std::string& bytes) {
  T value{};
  EXPECT_TRUE(decode(bytes, value).ok());
  return value;
}

template <class T>
void expect_same_as_ordinary() {
  const std::string bytes = bytes_of(std::vector<Ordinary>(3, {'a', -7, {1, 2}, {3, 4}, 5}));
  EXPECT_EQ(bytes_of(std::vector<T>(3, {'a', -7, {1, 2}, {3, 4}, 5})), bytes);
  EXPECT_EQ(bytes_of(decoded<std::vector<T>>(bytes)), bytes);
  EXPECT_EQ(signature_of<T>(), signature_of<Ordinary>());
}

TEST(PackedStructs, HaveTheEncodingOfOrdinaryOnes) {
  expect_same_as_ordinary<ByAttribute>();
  expect_same_as_ordinary<ByPragma>();
}

TEST(PackedStructs, MayContainEachOther) {
  static constexpr Outer kOuter{true, {{'a', 1, {}, {}, 0}, {'b', 2, {3, 4}, {5, 6}, 7}}, {'c', 8, {}, {}, 9}};
  const auto copy = decoded<Outer>(bytes_of(kOuter));
  EXPECT_TRUE(copy.flag && copy.inner[1].weights[1] == 6 && copy.last.count == 8);
  EXPECT_EQ(bytes_of(copy), bytes_of(kOuter));
}

TEST(PackedStructs, KeepTheirLargeArraysInAPayload) {
  std::vector<Large> all(2);
  all[0].samples[19'999] = 1;
  all[1].samples[19'999] = 2;
  EXPECT_TRUE(detail::encoded_payload(all).view() == bytes_of(all));
}

TEST(BitFields, TravelBesideOtherFields) {
  constexpr std::int64_t kWide = -(std::int64_t{1} << 38);
  const std::string name(100, 'x');
  const auto copy = decoded<Flags>(bytes_of(Flags{5, -9, Mode::kSlow, name, kWide, {1, 2}}));
  EXPECT_TRUE(copy.small == 5 && copy.negative == -9 && copy.mode == Mode::kSlow && copy.wide == kWide);
  EXPECT_EQ(copy.name, name);
  EXPECT_THAT(copy.more, ::testing::ElementsAre(1, 2));
}

class Hiding {
 public:
  int discount() const { return discount_; }

 private:
  PENSTOCK_CLASS(Hiding, name_, count_, price_);
  std::string name_;
  int count_ = 0;
  int discount_ = 0;
  double price_ = 0;
};

class Padded {
 public:
  virtual ~Padded() = default;
  Padded() = default;
  Padded(const Padded&) = delete;
  Padded& operator=(const Padded&) = delete;

 private:
  PENSTOCK_CLASS(Padded, sign_, value_, flags_, names_, limit_, last_);
  char sign_ = '+';
  long double value_ = 0;
  Flags flags_{};
  std::map<int, std::string> names_;
  std::optional<std::array<short, 3>> limit_;
  bool last_ = false;
};

TEST(ListedClasses, AreRefusedIfAMemberHidesWherePaddingCouldBe) {
  EXPECT_THAT([] { bytes_of(Hiding()); },
              ::testing::ThrowsMessage<std::invalid_argument>(::testing::HasSubstr("lacks the member at byte")));
  EXPECT_NO_THROW(bytes_of(Padded()));
}

}  // namespace penstock::packed_test
