// A node compiles with any type. If a snapshot cannot contain it, persist() says so.
#include <atomic>
#include <mutex>
#include <queue>

#include "tests/runtime/persist/support.hpp"
#include "tests/runtime/scene_classes.hpp"

namespace penstock::persist_tests {
namespace odd {

inline int anchor = 0;
struct NoDefault {
  explicit NoDefault(int /*unused*/) {}
};
struct Base {
  virtual ~Base() = default;
};
struct Hidden;

struct Bits {
  unsigned a : 3;
  unsigned b : 5;
};
struct Tagged {
  char name[4];
  union {
    int whole;
    float real;
  };
};
struct Uncounted {
  int a = 0;
  NoDefault b{1};
};
struct UncountedFirst {
  NoDefault b{1};
  int a = 0;
};
struct Refers {
  int a = 0;
  int& b = anchor;
};
struct Derived : Bits {
  int c;
};
struct Nested {
  std::vector<std::optional<Tagged>> all;
};
struct Polymorphic {
  std::unique_ptr<Base> base;
};
struct Pimpl {
  std::unique_ptr<Hidden> hidden;
};
struct Sheet : std::vector<int> {
  int rows = 0;
};
struct Constant {
  const int a = 0;
};

struct Plain {
  char symbol[8];
  std::array<Constant*, 0>* unused() { return nullptr; }
  std::map<std::string, std::vector<Plain>> children;
  std::optional<std::variant<int, std::string>> either;
};
class Late {
 public:
  int value = 0;

 private:
  [[maybe_unused]] int private_ = 0;
};

}  // namespace odd

namespace {

template <class... T>
int count_storable() {
  return (0 + ... + (detail::stored_type<T>().signature != nullptr ? 1 : 0));
}

TEST(AnyState, TypesWithoutAnEncodingAreRecognisedWithoutACompilerError) {
  using namespace odd;
  EXPECT_EQ((count_storable<Tagged, Uncounted, UncountedFirst, Refers, Derived, Nested, Pimpl, Constant, NoDefault,
                            int*, std::shared_ptr<Tagged>, std::string_view, std::any, std::mutex, std::atomic<int>,
                            std::queue<int>, std::function<void()>, std::vector<NoDefault>,
                            std::variant<int, NoDefault>, std::tuple<int&>, Failure>()),
            0);
  EXPECT_EQ((count_storable<Plain, Bits, std::vector<bool>, std::monostate, std::set<std::pair<int, char>>>()), 5);
  EXPECT_EQ((count_storable<Polymorphic, std::shared_ptr<int>>()), 2);
}

struct AnyStateFile : PersistCase {};

TEST_F(AnyStateFile, PersistNamesTheNodeAndTheType) {
  const Stream<int> numbers;
  numbers.accumulate([](odd::Tagged& tagged, int x) { tagged.whole = x; }, odd::Tagged{}).named("flags");
  EXPECT_THAT(refusal_of([&] { numbers.persist("state.db"); }),
              ::testing::ContainsRegex("'flags' stores values of type .*Tagged, which cannot be encoded"));
  EXPECT_FALSE(std::filesystem::exists("state.db"));
}

TEST_F(AnyStateFile, PersistNamesThePartThatAStateWouldLose) {
  const Stream<int> numbers;
  numbers.accumulate([](odd::Sheet& sheet, int x) { sheet.rows += x; }, odd::Sheet{}).named("sheet");
  EXPECT_THAT(refusal_of([&] { numbers.persist("state.db"); }), ::testing::HasSubstr("has further members"));
}

TEST_F(AnyStateFile, PersistRefusesAPointerAsAKey) {
  const Stream<std::shared_ptr<int>> pointers;
  pointers.unique().named("seen");
  EXPECT_THAT(refusal_of([&] { pointers.persist("state.db"); }), ::testing::HasSubstr("cannot be encoded"));
}

TEST_F(AnyStateFile, AHierarchyIsRestoredWithItsSharedObjects) {
  using Shapes = std::vector<std::shared_ptr<scene::Shape>>;
  const auto add = [](Shapes& all, int /*x*/) { all.push_back(all.empty() ? scene::example() : all.front()); };
  Shapes last;
  for (int run = 0; run < 3; ++run) {
    const Stream<int> numbers;
    numbers.accumulate(add, Shapes()).named("shapes").sink([&](const Shapes& all) { last = all; });
    numbers.persist("state.db");
    numbers.emit(1);
    numbers.close();
  }
  ASSERT_EQ(last.size(), 3U);
  EXPECT_EQ(last[0], last[1]);
  EXPECT_EQ(last[1]->size(), 21);
}

TEST_F(AnyStateFile, ACodecMayBeDeclaredAfterTheNode) {
  int last = 0;
  for (int run = 0; run < 2; ++run) {
    const Stream<int> numbers;
    numbers.accumulate([](odd::Late& sum, int x) { sum.value += x; }, odd::Late())
        .named("sum")
        .sink([&](const odd::Late& sum) { last = sum.value; });
    numbers.persist("state.db");
    numbers.emit(2);
    numbers.close();
  }
  EXPECT_EQ(last, 4);
}

}  // namespace
}  // namespace penstock::persist_tests

template <>
struct penstock::Codec<penstock::persist_tests::odd::Late> {
  static void encode(const persist_tests::odd::Late& late, std::string& out) { penstock::encode(late.value, out); }
  static bool decode(Decoder& in, persist_tests::odd::Late& late) { return in.read(late.value); }
  static std::string signature() { return "late"; }
};
