// per_worker() and per_thread() on a cluster.
#include <algorithm>
#include <set>
#include <sstream>

#include "tests/client/door.hpp"
#include "tests/client/local_cluster_case.hpp"

namespace penstock {
namespace {

// Appends + to a file when it is made, and - when it is destroyed.
class Diarist {
 public:
  explicit Diarist(std::string file) : file_(std::move(file)) {
    if (!(std::ofstream(file_, std::ios::app) << '+')) throw std::runtime_error("cannot write " + file_);
  }
  ~Diarist() { std::ofstream(file_, std::ios::app) << '-'; }
  Diarist(const Diarist&) = delete;
  Diarist& operator=(const Diarist&) = delete;

  const std::thread::id maker = std::this_thread::get_id();

 private:
  const std::string file_;
};

bool is_made_here(int, const Diarist& diarist) { return diarist.maker == std::this_thread::get_id(); }

struct WorkerObjects : testing::Test {
  std::string diary() const { return (std::ostringstream() << std::ifstream(file).rdbuf()).str(); }
  bool diary_becomes(const std::string& text) const {
    return becomes_true([&] { return diary() == text; });
  }

  const TempFolder folder;
  const std::string file = folder / "diary";
  Client client = Client::local({.workers = 1, .threads = 2, .dashboard = false});
};

TEST_F(WorkerObjects, AreMadeOnceAndDestroyedWithTheirStream) {
  {
    const Stream<int> source;
    source.scatter(client)
        .filter([](int, Diarist&) { return true; }, per_worker<Diarist>(file))
        .map(uneven)
        .map(is_made_here, per_worker<Diarist>(file))
        .gather();
    for (int x = 0; x < 200; ++x) source.emit(x);
    source.drain();
    EXPECT_EQ(diary(), "+");
  }
  EXPECT_TRUE(diary_becomes("+-")) << diary();
}

TEST_F(WorkerObjects, OfSubmitSurviveBetweenTasksAndAreDestroyedLater) {
  for (int x = 0; x < 20; ++x) client.submit(is_made_here, x, per_worker<Diarist>(file)).get();
  EXPECT_EQ(diary(), "+");
  const std::string other = folder / "other";
  const auto kept = per_worker<Diarist>(other);
  client.submit(uneven, 1).then([](int, const auto& handle) { return handle->maker != std::thread::id(); }, kept).get();
  client.submit(is_made_here, 0, per_worker<Diarist>(file)).get();
  EXPECT_TRUE(diary_becomes("+-")) << diary();
  EXPECT_EQ(std::filesystem::file_size(other), 1U);
  client = {};
  EXPECT_EQ(std::filesystem::file_size(other), 2U);
}

TEST_F(WorkerObjects, AreMadeForEachThread) {
  const Door first, second;
  const auto at_door = [](const std::string& door, Diarist& diarist) {
    return wait_at(door) && is_made_here(0, diarist);
  };
  const auto results = client.map(at_door, {first.name(), second.name()}, per_thread<Diarist>(file));
  EXPECT_TRUE(first.is_reached() && second.is_reached());
  first.open();
  second.open();
  EXPECT_EQ(client.gather(results), (std::vector{true, true}));
  EXPECT_EQ(diary(), "++");
}

TEST_F(WorkerObjects, CanBeMadeOfABroadcastValue) {
  client.submit(is_made_here, 0, per_worker<Diarist>(client.broadcast(file))).get();
  EXPECT_EQ(diary(), "+");
}

TEST_F(WorkerObjects, WhoseConstructorThrowsAreAnOutage) {
  const Stream<int> source;
  const auto same = [](const std::vector<int>& batch, Diarist&) { return batch; };
  source.scatter(client)
      .map_batches(same, {}, per_worker<Diarist>("/no/folder"))
      .gather()
      .on_error(ErrorPolicy::skip());
  source.emit(1);
  try {
    source.close();
    ADD_FAILURE();
  } catch (const TaskError& error) {
    EXPECT_TRUE(error.is_outage());
    EXPECT_EQ(error.text(),
              "per_worker<penstock::Diarist>(): the constructor threw std::runtime_error: cannot write /no/folder");
  }
}

}  // namespace
}  // namespace penstock
