// A value arrives whole, or is refused.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <complex>
#include <deque>
#include <filesystem>
#include <functional>
#include <map>
#include <random>
#include <set>
#include <string>
#include <unordered_set>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "penstock/detail/codec/storable.hpp"
#include "tests/runtime/round_trip.hpp"
#include "tests/support/logged_problems.hpp"

namespace penstock::whole_tests {
namespace {

using detail::Loss;
using round_trip::copy_of;
using round_trip::encoding_of;
using round_trip::refusal_of;

template <class T>
constexpr bool is_refused_for(Loss loss) {
  return !Encodable<T> && !detail::is_storable<std::vector<T>>() && detail::first_loss<std::vector<T>>() == loss;
}

template <class Base>
struct Plus : Base {
  char more = 0;
};
template <class Base>
struct Same : Base {
  using Base::Base;
};
struct Tag {};
struct Meta {
  int id = 0;
};
struct TwoBases : Meta, std::vector<int> {};
struct Tagged : Tag, std::vector<int> {};
struct Virtual : std::vector<int> {
  virtual ~Virtual() = default;
};

TEST(WholeValues, AClassThatAddsMembersToAContainerIsRefused) {
  EXPECT_TRUE(is_refused_for<Plus<std::vector<double>>>(Loss::kFurtherMembers));
  EXPECT_TRUE(is_refused_for<Same<Plus<std::string>>>(Loss::kFurtherMembers));
  EXPECT_TRUE((is_refused_for<Plus<std::map<int, int>>>(Loss::kFurtherMembers)));
  EXPECT_TRUE((is_refused_for<Plus<absl::flat_hash_map<int, int>>>(Loss::kFurtherMembers)));
  EXPECT_TRUE(is_refused_for<Plus<std::filesystem::path>>(Loss::kFurtherMembers));
  EXPECT_TRUE(is_refused_for<TwoBases>(Loss::kFurtherMembers));
  EXPECT_FALSE(Encodable<Plus<std::complex<double>>>);
}

TEST(WholeValues, AClassThatAddsNoDataKeepsTheBytesOfItsContainer) {
  EXPECT_EQ(encoding_of(Same<std::vector<int>>{1, 2}), encoding_of(std::vector{1, 2}));
  EXPECT_EQ(signature_of<Same<std::vector<int>>>(), "[i4]");
  EXPECT_TRUE(Encodable<Tagged>);
  EXPECT_TRUE(Encodable<Virtual>);
  EXPECT_TRUE((Encodable<Same<absl::btree_map<int, int>>>));
  EXPECT_TRUE((Encodable<Same<absl::InlinedVector<int, 4>>>));
  EXPECT_TRUE(Encodable<Same<std::complex<double>>>);
  EXPECT_TRUE(Encodable<Same<std::filesystem::path>>);
  EXPECT_EQ(copy_of(detail::CopiedText<const char*>("text")), "text");
}

class Disc {
 public:
  static auto penstock_fields(auto& t) { return std::tie(t.area_, t.layer_); }

 private:
  double area_ = 0;
  char layer_ = 0;
};
struct Cached {
  virtual ~Cached() = default;
  static auto penstock_fields(auto& t) { return std::tie(t.value); }
  int value = 0;
  std::string cache;
};
struct Copies {
  static auto penstock_fields(auto& t) { return std::make_tuple(std::ref(t.a), t.b); }
  int a = 0;
  int b = 0;
};
struct Id {
  explicit Id(int number) : value(number) {}
  int value;
};
struct Miscounted {
  Id id{1};
  int count = 0;
};

TEST(WholeValues, AListOfFieldsMustReachAllMembers) {
  EXPECT_TRUE(is_refused_for<Plus<Disc>>(Loss::kInheritedList));  // Its member is in the padding of the base.
  EXPECT_TRUE(is_refused_for<Same<Plus<Disc>>>(Loss::kInheritedList));
  EXPECT_TRUE(is_refused_for<Plus<Cached>>(Loss::kInheritedList));
  EXPECT_TRUE(is_refused_for<Copies>(Loss::kCopiedFields));
  EXPECT_TRUE(is_refused_for<Miscounted>(Loss::kMiscounted));
  EXPECT_TRUE(Encodable<Same<Disc>>);
  EXPECT_TRUE(Encodable<Cached>);
#ifndef __clang__
  EXPECT_TRUE(Encodable<Same<Cached>>);
#endif
}

struct Night : Cached {
  static auto penstock_fields(auto& t) {
    return std::tie(
        static_cast<std::conditional_t<std::is_const_v<std::remove_reference_t<decltype(t)>>, const Cached&, Cached&>>(
            t),
        t.factor);
  }
  int factor = 0;
};

TEST(WholeValues, AReferenceToTheBaseOfAnObjectIsRefused) {
  Night night;
  night.value = 3;
  night.factor = 4;
  EXPECT_NE(refusal_of<Cached>(night).find("would be sliced to its base"), std::string::npos);
  EXPECT_EQ(copy_of(night).value, 3);
  EXPECT_EQ(copy_of(night).factor, 4);
}

// The members of a container around another one.
template <class Storage>
struct Wrapper {
  using value_type = int;
  auto begin() const { return items.begin(); }
  auto end() const { return items.end(); }
  void clear() { items.clear(); }
  void push_back(int item) { items.push_back(item); }
  Storage items;
};
struct Matrix {
  using value_type = int;
  const int* begin() const { return cells.data(); }
  const int* end() const { return cells.data() + cells.size(); }
  void clear() { cells.clear(); }
  void push_back(int cell) { cells.push_back(cell); }
  std::vector<int> cells;
  int columns;
};
class Table : public Wrapper<std::vector<int>> {
 public:
  Table() = default;
  explicit Table(std::size_t columns) : columns_(columns) {}

 private:
  [[maybe_unused]] std::size_t columns_;
};
class Ring {
 public:
  using value_type = int;
  Ring() = default;
  explicit Ring(std::size_t capacity) : capacity_(capacity) {}
  auto begin() const { return items_.begin(); }
  auto end() const { return items_.end(); }
  void clear() { *this = Ring(capacity_); }
  void push_back(int item) {
    items_.push_back(item);
    sum_ += item;
    if (items_.size() <= capacity_) return;
    sum_ -= items_.front();
    items_.pop_front();
  }

 private:
  std::deque<int> items_;
  std::size_t capacity_ = 8;
  long sum_ = 0;
};
struct Recent {
  Ring ring{3};
};

TEST(WholeValues, AnOwnContainerIsRefusedOnlyIfItsValueWouldLoseAMember) {
  const std::string refusal = "has further members besides its elements";
  EXPECT_EQ(encoding_of(Wrapper<std::deque<int>>{{1, 2}}), encoding_of(std::vector{1, 2}));
  EXPECT_EQ(refusal_of(Matrix{{1, 2}, 0}), "");
  EXPECT_NE(refusal_of(Matrix{{1, 2}, 2}).find(refusal), std::string::npos);
  EXPECT_NE(refusal_of(Table(3)).find(refusal), std::string::npos);
  EXPECT_NE(refusal_of(Ring(3)).find(refusal), std::string::npos);
  Ring usual;
  Ring large(20);
  Recent recent;
  for (int i = 0; i < 5000; ++i) {
    for (Ring* const ring : {&usual, &large, &recent.ring}) ring->push_back(i);
  }
  EXPECT_TRUE(std::ranges::equal(copy_of(usual), usual));
  EXPECT_TRUE(std::ranges::equal(copy_of(recent).ring, recent.ring));
  EXPECT_NE(refusal_of(large).find(refusal), std::string::npos);
}

// Its count and its limit share a word of memory.
class Counted {
 public:
  using value_type = int;
  explicit Counted(int limit = 0) : limit_(limit) {}
  auto begin() const { return items_.begin(); }
  auto end() const { return items_.end(); }
  void clear() { *this = Counted(limit_); }
  void push_back(int item) {
    items_.push_back(item);
    ++count_;
  }

 private:
  std::vector<int> items_;
  int count_ = 0;
  int limit_;
};

// Keeps its elements in itself.
class Inline {
 public:
  using value_type = long;
  explicit Inline(long unit = 1) : unit_(unit) {}
  const long* begin() const { return items_.data(); }
  const long* end() const { return items_.data() + size_; }
  void clear() { *this = Inline(unit_); }
  void push_back(long item) { items_.at(size_++) = item; }

 private:
  std::array<long, 4> items_ = {};
  std::size_t size_ = 0;
  long unit_;
};

template <class Container>
Container with_an_element(Container container) {
  container.push_back(7);
  return container;
}

TEST(WholeValues, AMemberBesideACountIsNoticed) {
  EXPECT_EQ(refusal_of(with_an_element(Counted())), "");
  EXPECT_NE(refusal_of(with_an_element(Counted(5))).find("has further members"), std::string::npos);
}

TEST(WholeValues, AMemberThatMayBeATraceOfEarlierElementsGivesOneWarning) {
  const LoggedProblems problems;
  EXPECT_EQ(refusal_of(with_an_element(Inline())), "");
  EXPECT_EQ(problems.text, "");
  for (const long unit : {10, 100}) EXPECT_EQ(refusal_of(with_an_element(Inline(unit))), "");
  EXPECT_NE(problems.text.find("Inline seems to have further members"), std::string::npos);
  EXPECT_EQ(std::ranges::count(problems.text, '\n'), 1);
}

struct Direction {
  bool operator()(int a, int b) const { return is_descending ? b < a : a < b; }
  bool is_descending = false;
};
struct Modulo {
  std::size_t operator()(int value) const { return static_cast<std::size_t>(value % divisor); }
  bool operator()(int a, int b) const { return a % divisor == b % divisor; }
  int divisor = 10;
};
class Hidden {
 public:
  explicit Hidden(int sign = 1) : sign_(sign) {}
  bool operator()(int a, int b) const { return a * sign_ < b * sign_; }

 private:
  int sign_;
};
bool descends(int a, int b) { return b < a; }
using AnyOrder = std::set<int, std::function<bool(int, int)>>;
struct Ranking {
  AnyOrder ranks = AnyOrder(&descends);
};

TEST(WholeValues, TheStateOfAComparatorTravels) {
  EXPECT_EQ(*copy_of(std::set<int, Direction>({1, 2, 3}, Direction{true})).begin(), 3);
  EXPECT_EQ(copy_of(std::map<int, int, bool (*)(int, int)>({{1, 0}, {2, 0}}, &descends)).begin()->first, 2);
  EXPECT_TRUE(copy_of(std::unordered_set<int, Modulo, Modulo>({1}, 0, Modulo{3}, Modulo{3})).contains(4));
}

TEST(WholeValues, ADefaultComparatorAddsNoBytes) {
  EXPECT_EQ(encoding_of(std::set<int, Direction>{1, 2}), encoding_of(std::set{1, 2}));
  EXPECT_EQ(encoding_of(std::set<int, Hidden>{1, 2}), encoding_of(std::set{1, 2}));
  EXPECT_EQ((signature_of<std::set<int, Direction>>()), "<i4>");
}

TEST(WholeValues, AComparatorThatCannotTravelIsRefusedUnlessTheReceiverHasIt) {
  EXPECT_NE(refusal_of(std::set<int, Hidden>({1}, Hidden(-1))).find("the comparator"), std::string::npos);
  EXPECT_NE(refusal_of(AnyOrder(&descends)).find("the comparator"), std::string::npos);
  Ranking ranking;
  ranking.ranks.insert({1, 2});
  EXPECT_EQ(*copy_of(ranking).ranks.begin(), 2);
}

TEST(WholeValues, APointerToAFunctionTravelsWithinItsBuild) {
  using Order = bool (*)(int, int);
  EXPECT_EQ(copy_of<Order>(&descends), &descends);
  EXPECT_EQ(copy_of<Order>(nullptr), nullptr);
  std::string bytes = encoding_of<Order>(&descends);
  ++bytes[1 + sizeof(std::uint64_t)];  // the first byte of the build-id
  EXPECT_NE(round_trip::error_of<Order>(bytes).find("belongs to another build"), std::string::npos);
}

struct Offset {
  Offset() {}  // NOLINT(modernize-use-equals-default): it must not be constexpr
  char sign = '+';
  int value = 7;
};

TEST(WholeValues, ACaptureWithoutAConstexprConstructorKeepsItsBytes) {
  std::string bytes;
  detail::append_bytes(trusted([offset = Offset()] { return offset.value; }), bytes);
  EXPECT_EQ(bytes[0], '+');
  EXPECT_EQ(bytes[4], 7);
}

template <class Engine>
void expect_same_numbers() {
  Engine engine(7);
  for (int i = 0; i < 700; ++i, engine()) ASSERT_TRUE(copy_of(engine) == engine);
}

TEST(WholeValues, ARandomEngineContinuesItsSequence) {
  expect_same_numbers<std::mt19937>();
  expect_same_numbers<std::mt19937_64>();
  expect_same_numbers<std::minstd_rand>();
  expect_same_numbers<std::ranlux24>();
  expect_same_numbers<std::ranlux48_base>();
  expect_same_numbers<std::knuth_b>();
  std::mt19937 engine(1);
  std::normal_distribution<double> normal(5, 2);
  normal(engine);
  EXPECT_TRUE(copy_of(normal) == normal);
  EXPECT_EQ(round_trip::error_of<std::ranlux24>(std::string(sizeof(std::ranlux24), 'x')),
            "invalid state of a random engine");
}

}  // namespace
}  // namespace penstock::whole_tests
