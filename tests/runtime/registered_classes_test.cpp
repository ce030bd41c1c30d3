// Classes with PENSTOCK_CLASS, and objects behind pointers.
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "penstock/detail/codec/storable.hpp"
#include "tests/runtime/round_trip.hpp"
#include "tests/runtime/scene_classes.hpp"

namespace penstock::scene {
namespace {

using round_trip::copy_of;
using round_trip::encoding_of;
using round_trip::error_of;
using round_trip::refusal_of;
using ShapePtr = std::shared_ptr<Shape>;

bool has(const std::string& text, const char* part) { return text.find(part) != std::string::npos; }

TEST(RegisteredClasses, ObjectsKeepTheirClassAndStayShared) {
  const auto copy = std::dynamic_pointer_cast<Group>(copy_of<ShapePtr>(example()));
  ASSERT_NE(copy, nullptr);
  EXPECT_EQ(copy->size(), 21);
  EXPECT_EQ(copy->shared_from_this(), copy);
  EXPECT_EQ(copy->parts[0], copy->parts[2]);
  EXPECT_NE(copy->parts[0], copy->parts[1]);
  const auto paint = [&](std::size_t index) { return static_cast<const Ball&>(*copy->parts[index]).paint(); };
  EXPECT_EQ(paint(0), paint(1));
  EXPECT_EQ(paint(0)->name, "red");
  EXPECT_EQ(copy_of<ShapePtr>(nullptr), nullptr);
}

TEST(RegisteredClasses, ValuesThatWereEncodedSeparatelyShareNothing) {
  using Two = std::pair<std::shared_ptr<int>, std::shared_ptr<int>>;
  const auto one = std::make_shared<int>(1);
  const auto two = std::make_shared<int>(2);
  std::pair<Two, Two> both;
  ASSERT_TRUE(decode(encoding_of(Two(one, one)) + encoding_of(Two(two, two)), both).ok());
  EXPECT_EQ(both.first.first, both.first.second);
  EXPECT_EQ(both.second.first, both.second.second);
  EXPECT_EQ(*both.second.second, 2);
}

struct Named {
  virtual ~Named() = default;
  virtual std::string name() const = 0;
};

template <class T>
class Box : public Named, public Shape {
 public:
  explicit Box(T value) : value_(std::make_unique<T>(value)) {}
  double size() const override { return *value_; }
  std::string name() const override { return name_; }

 private:
  std::unique_ptr<T> value_;
  std::string name_ = "box";
  PENSTOCK_CLASS(Box, value_, name_);
};

TEST(RegisteredClasses, ATemplateWithTwoBasesTravelsBehindEachOfThem) {
  EXPECT_EQ(copy_of<std::unique_ptr<Shape>>(std::make_unique<Box<int>>(4))->size(), 4);
  const auto box = std::make_shared<Box<float>>(0.5F);
  const auto [shape, named] = copy_of(std::pair<ShapePtr, std::shared_ptr<const Named>>(box, box));
  EXPECT_EQ(named->name(), "box");
  EXPECT_EQ(dynamic_cast<const Named*>(shape.get()), named.get());
}

struct Grid : std::vector<double> {
  int rows;
  PENSTOCK_CLASS(Grid, rows);
};

TEST(RegisteredClasses, AClassTravelsByValueWithoutADefaultConstructor) {
  EXPECT_EQ(copy_of(std::vector{Point(1, 2)})[0].sum(), 3);
  EXPECT_EQ(copy_of(std::map<int, std::optional<Point>>{{1, Point(3, 4)}}).at(1)->sum(), 7);
  const Grid grid = copy_of(Grid{{1, 2, 3}, 4});
  EXPECT_EQ(grid.size(), 3U);
  EXPECT_EQ(grid.rows, 4);
}

class Guarded : public Shape {
 public:
  explicit Guarded(int value) : value_(value) {}
  double size() const override { return value_; }
  static auto penstock_fields(auto& t) { return std::tie(t.value_); }

 private:
  Guarded() = default;
  std::mutex mutex_;
  int value_ = 0;
  PENSTOCK_CLASS(Guarded);
};

TEST(RegisteredClasses, AnOwnListOfFieldsMayLeaveMembersOut) {
  EXPECT_EQ(copy_of<ShapePtr>(std::make_shared<Guarded>(5))->size(), 5);
}

struct Unknown : Dot {};
struct Forgetful : Dot {
  int listed = 0;
  int forgotten = 0;
  PENSTOCK_CLASS(Forgetful, listed);
};
struct WithData : Dot {
  std::string text;
};
struct OnUnlistedBase : WithData {
  PENSTOCK_CLASS(OnUnlistedBase);
};
struct HiddenInPadding {
  double x;
  int listed;
  int forgotten;
  PENSTOCK_CLASS(HiddenInPadding, x, listed);
};

TEST(RegisteredClasses, AnUnknownClassAndAForgottenMemberAreRefused) {
  EXPECT_PRED2(has, refusal_of<ShapePtr>(std::make_shared<Unknown>()), "Unknown is unknown: add `PENSTOCK_CLASS(");
  EXPECT_PRED2(has, refusal_of<ShapePtr>(std::make_shared<Forgetful>()), "lacks the member at byte 12");
  EXPECT_PRED2(has, refusal_of<ShapePtr>(std::make_shared<OnUnlistedBase>()), "lacks the member at byte 8");
  EXPECT_PRED2(has, refusal_of(HiddenInPadding{}), "lacks a member");
  EXPECT_EQ(detail::first_loss<WithData>(), detail::Loss::kInheritedList);
}

TEST(RegisteredClasses, ACycleAndTooDeepANestingAreRefused) {
  auto group = std::make_shared<Group>();
  group->parts = {group};
  EXPECT_PRED2(has, refusal_of(group), "form a cycle");
  group->parts.clear();
  for (int i = 0; i < kMaxDecodeDepth; ++i) {
    auto outer = std::make_shared<Group>();
    outer->parts = {group};
    group = outer;
  }
  EXPECT_PRED2(has, refusal_of(group), "nested deeper than 500 levels");
}

TEST(RegisteredClasses, StoredBytesNameTheClassAndItsMembers) {
  const std::string bytes = encoding_of<std::unique_ptr<Shape>>(std::make_unique<Dot>());
  EXPECT_EQ(bytes.substr(9, 21), "N8penstock5scene3DotE");
  std::string changed = bytes;
  ++changed[30];  // the fingerprint
  EXPECT_PRED2(has, error_of<std::unique_ptr<Shape>>(changed),
               "members of the class penstock::scene::Dot have changed");
  changed = bytes;
  changed[26] = 'P';
  EXPECT_PRED2(has, error_of<std::unique_ptr<Shape>>(changed), "is unknown in this program");
  EXPECT_PRED2(has, error_of<std::unique_ptr<Named>>(bytes), "does not fit a pointer to");
}

TEST(RegisteredClasses, ChangedBytesAreDecodedSafely) {
  const std::string bytes = encoding_of<ShapePtr>(example());
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    EXPECT_NE(error_of<ShapePtr>(bytes.substr(0, at)), "");
    for (const int byte : {0, 1, 2, 3, 255}) {
      std::string changed = bytes;
      changed[at] = static_cast<char>(byte);
      ShapePtr shape;
      if (decode(changed, shape).ok()) {
        EXPECT_EQ(refusal_of(shape), "");
      }
    }
  }
}

TEST(RegisteredClasses, APointerCanBeStoredButIsNoKey) {
  EXPECT_TRUE(detail::is_storable<ShapePtr>());
  EXPECT_FALSE(detail::is_self_contained<std::vector<std::shared_ptr<int>>>());
  EXPECT_TRUE(detail::is_self_contained<std::unique_ptr<int>>());
  EXPECT_FALSE(detail::is_storable<std::shared_ptr<struct Incomplete>>());
  EXPECT_FALSE(detail::is_storable<std::shared_ptr<void>>());
  EXPECT_FALSE(detail::is_storable<std::shared_ptr<std::mutex>>());
}

}  // namespace
}  // namespace penstock::scene
