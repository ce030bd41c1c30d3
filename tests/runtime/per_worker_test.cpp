// per_worker() and per_thread() on local streams. tests/client has those on a cluster.
#include <atomic>

#include "tests/runtime/stream_support.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests

class Tally {
 public:
  explicit Tally(const std::string& name) {
    if (name == "broken") throw std::runtime_error("no such model");
    ++alive;
  }
  explicit Tally(const int*) { ++alive; }
  ~Tally() { --alive; }
  Tally(const Tally&) = delete;
  Tally& operator=(const Tally&) = delete;

  int calls = 0;
  static inline std::atomic<int> alive = 0;
};

int count_call(int, Tally& tally) { return ++tally.calls; }

TEST(PerWorker, IsMadeAtItsFirstUseAndDestroyedWithTheStream) {
  {
    Stream<int> source;
    auto out = source.map(count_call, per_worker<Tally>("a")).sink_to_vector();
    EXPECT_EQ(Tally::alive, 0);
    source.emit(0);
    source.emit(0);
    EXPECT_THAT(out.values(), ElementsAre(1, 2));
    EXPECT_EQ(Tally::alive, 1);
  }
  EXPECT_EQ(Tally::alive, 0);
}

TEST(PerWorker, IsTheSameObjectForEqualArguments) {
  const auto first = per_worker<Tally>("a");
  EXPECT_EQ(&*first, &*per_worker<Tally>(std::string("a")));
  EXPECT_NE(&*first, &*per_worker<Tally>("b"));
  EXPECT_NE(&*first, &*per_thread<Tally>("a"));
  const int local = 0;
  const auto with_pointer = per_worker<Tally>(&local);
  EXPECT_NE(&*with_pointer, &*per_worker<Tally>(&local));
}

TEST(PerWorker, FailsWithAnOutageIfTheConstructorThrows) {
  Stream<int> source;
  source.map(count_call, per_worker<Tally>("broken")).on_error(ErrorPolicy::skip());
  EXPECT_THAT([&] { source.emit(0); },
              ::testing::ThrowsMessage<Unavailable>(
                  "per_worker<penstock::Tally>(): the constructor threw std::runtime_error: no such model"));
  EXPECT_THROW(*decltype(per_worker<Tally>("a"))(), Error);
}

TEST(PerThread, IsMadeForEachThreadAndDestroyedWhenThatEnds) {
  const auto tally = per_thread<Tally>("a");
  tally->calls = 7;
  std::thread([&] {
    EXPECT_EQ(tally->calls, 0);
    EXPECT_EQ(Tally::alive, 2);
  }).join();
  EXPECT_EQ(Tally::alive, 1);
  EXPECT_EQ(tally->calls, 7);
}

}  // namespace
}  // namespace penstock
