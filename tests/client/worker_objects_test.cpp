// per_worker() and per_thread() on a cluster.
#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdlib>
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
  Client client = Client::local({.workers = 1, .threads = 2, .dashboard = false, .client = {.threads_per_process = 0}});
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

// Notes each attempt in a file, and then ends its process in the way that another file names.
struct Fragile {
  explicit Fragile(const std::string& file) {
    std::ofstream(file, std::ios::app) << '+';
    std::string way;
    std::ifstream(file + ".way") >> way;
    if (way == "crash") std::abort();
    if (way == "exit") std::exit(1);  // NOLINT(concurrency-mt-unsafe): the subject of the test
    if (way == "kill") static_cast<void>(std::raise(SIGKILL));
  }
};
int with_fragile(int x, const Fragile& /*fragile*/) { return x; }

struct FragileObjects : WorkerObjects {
  // Emits so many elements, and expects that all of them fail because of the constructor.
  void expect_outage(const std::string& way, const Stream<int>& results, int elements = 3) {
    folder.write("diary.way", way);
    results.on_error(ErrorPolicy::skip());
    std::atomic<int> not_done = 0;
    for (int x = 0; x < elements; ++x)
      source.emit(x, Token::with_result([&](bool is_done) { not_done += is_done ? 0 : 1; }));
    try {
      source.drain();
      ADD_FAILURE();
    } catch (const WorkerLost& error) {
      EXPECT_TRUE(error.is_outage());
      EXPECT_NE(error.text().find(" in the constructor of per_worker<penstock::Fragile>()"), std::string::npos)
          << error.text();
    }
    EXPECT_EQ(not_done, elements);
  }

  const Stream<int> source;
  const DistributedStream<int> scattered = source.scatter(client);
  const decltype(per_worker<Fragile>(std::string())) fragile = per_worker<Fragile>(file);
};

TEST_F(FragileObjects, ThatCrashAreAnOutageWhichCostsFewWorkers) {
  expect_outage("crash", scattered.map(with_fragile, fragile).gather(), 500);
  EXPECT_LT(diary().size(), 50U);
}

TEST_F(FragileObjects, ThatExitAreAnOutageOfBatches) {
  const auto same = [](const std::vector<int>& batch, const Fragile&) { return batch; };
  expect_outage("exit", scattered.map_batches(same, {}, fragile).gather());
}

TEST_F(FragileObjects, ThatAreKilledAreAnOutageOfAnAccumulate) {
  const auto add = [](int sum, int x, const Fragile&) { return sum + x; };
  expect_outage("kill", scattered.accumulate(add, 0, fragile).gather());
}

TEST_F(FragileObjects, AreTriedAgainByTheNextCall) {
  folder.write("diary.way", "exit");
  EXPECT_THROW(client.submit(with_fragile, 1, fragile).get(), WorkerLost);
  folder.write("diary.way", "");
  EXPECT_EQ(client.submit(with_fragile, 1, fragile).get(), 1);
}

TEST_F(FragileObjects, DoNotExcuseAnElementThatKillsItsWorkers) {
  const auto dies = [](int x, const Fragile&) { return x == 1 ? std::raise(SIGKILL) : x; };
  const auto out = scattered.map(dies, fragile).gather().on_error(ErrorPolicy::skip()).sink_to_vector();
  source.emit(1);
  source.drain();
  source.emit(2);
  source.drain();
  EXPECT_EQ(out.values(), std::vector{2});
}

struct AtDoor {
  explicit AtDoor(const std::string& door) : is_open(wait_at(door)) {}
  bool is_open;
};

TEST_F(WorkerObjects, MayTakeLongerThanTheTimeoutOfTheirTask) {
  const Door door;
  const auto limited = client.with({.timeout = std::chrono::seconds(1)});
  const auto result = limited.submit([](const AtDoor& at) { return at.is_open; }, per_worker<AtDoor>(door.name()));
  ASSERT_TRUE(door.is_reached());
  EXPECT_THROW(limited.submit(until_stopped, 1).get(), TaskTimedOut);
  door.open();
  EXPECT_TRUE(result.get());
}

TEST_F(WorkerObjects, ThatFailInANestedTaskAreAnOutageOfTheOuterOne) {
  const auto outer = [](int x) {
    return Client::current().submit(is_made_here, x, per_worker<Diarist>("/no/folder")).get();
  };
  try {
    client.submit(outer, 1).get();
    ADD_FAILURE();
  } catch (const TaskRaised& error) {
    EXPECT_TRUE(error.is_outage()) << error.what();
  }
}

}  // namespace
}  // namespace penstock
