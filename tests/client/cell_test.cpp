#include "penstock/detail/cell.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "penstock/detail/task_port.hpp"

namespace penstock::detail {
namespace {

using namespace std::chrono_literals;

TEST(Cell, SettlesOnce) {
  Cell cell;
  EXPECT_FALSE(cell.settled());
  cell.settle({"one", nullptr, {}});
  cell.settle({"two", nullptr, {}});
  EXPECT_TRUE(cell.settled());
  EXPECT_EQ(cell.outcome().bytes(), "one");
}

TEST(Cell, NotifiesWatchersInTheOrderOfRegistration) {
  Cell cell;
  std::string told;
  for (const char who : {'a', 'b', 'c'}) {
    cell.watch([&told, who] { told += who; });
  }
  EXPECT_EQ(told, "");
  cell.settle({});
  EXPECT_EQ(told, "abc");
  cell.watch([&told] { told += 'd'; });
  EXPECT_EQ(told, "abcd");
}

TEST(Cell, SettlesAChainOfAMillionWithoutDeepRecursion) {
  const auto first = std::make_shared<Cell>();
  auto last = first;
  for (int i = 0; i < 1'000'000; ++i) {
    auto next = std::make_shared<Cell>();
    last->watch([last, next] { next->settle(last->outcome()); });
    last = std::move(next);
  }
  first->settle({"value", nullptr, {}});
  EXPECT_EQ(last->outcome().bytes(), "value");
}

TEST(Cell, ThatNeverSettlesFreesItsWatchers) {
  const auto owned = std::make_shared<int>(1);
  {
    Cell cell;
    cell.watch([owned] {});
    cell.watch([owned] {});
    EXPECT_EQ(owned.use_count(), 3);
  }
  EXPECT_EQ(owned.use_count(), 1);
}

TEST(Cell, WaitsUntilATimeout) {
  Cell cell;
  EXPECT_FALSE(cell.wait_for(1ms));
  cell.settle({});
  EXPECT_TRUE(cell.wait_for(0ms));
}

TEST(Cell, RemembersTheCellThatItDependsOn) {
  const auto first = std::make_shared<Cell>();
  Cell second;
  EXPECT_EQ(second.followed(), nullptr);
  second.follow(first);
  EXPECT_EQ(second.followed(), first);
}

TEST(Cell, ForgetsTheWaitsThatAnotherCellHasEnded) {
  Cell pending;
  std::vector<std::weak_ptr<FirstSettled>> waits;
  std::size_t sum = 0;
  for (int i = 0; i < 1000; ++i) {
    const auto first = std::make_shared<FirstSettled>([&sum](std::size_t index) { sum += index; });
    Cell quick;
    pending.watch(first, 1000);
    quick.watch(first, 1);
    quick.settle({"done", nullptr, {}});
    waits.push_back(first);
  }
  EXPECT_LE(std::ranges::count(waits, false, [](const auto& wait) { return wait.expired(); }), 2);
  pending.settle({"done", nullptr, {}});
  EXPECT_EQ(sum, 1000U);
}

TEST(Cell, StoresEachSeriesOfWaitsOnce) {
  Cell pending;
  const auto mine = std::make_shared<FirstSettled>();
  const auto yours = std::make_shared<FirstSettled>();
  int told = 0;
  for (int i = 0; i < 1000; ++i) {
    for (const auto& series : {mine, yours}) {
      series->expect([&told](std::size_t /*index*/) { ++told; });
      EXPECT_FALSE(pending.will_tell(*series));
      pending.watch(series, 0);
      EXPECT_TRUE(pending.will_tell(*series));
    }
  }
  EXPECT_EQ(mine.use_count(), 2);
  EXPECT_EQ(yours.use_count(), 2);
  pending.settle({"done", nullptr, {}});
  EXPECT_EQ(told, 2);
  EXPECT_FALSE(pending.will_tell(*yours));
}

// The cells move to other indices between the waits, and a cell of an earlier wait settles during each one.
TEST(Cell, AWaitForTheFirstReturnsOnlyACellThatHasSettled) {
  std::vector<CellPtr> cells(400);
  for (CellPtr& cell : cells) cell = std::make_shared<Cell>();
  while (cells.size() > 2) {
    const CellPtr forgotten = cells.front();
    cells.erase(cells.begin());
    const std::size_t next = cells.size() / 2;
    const std::jthread settler([forgotten, cell = cells[next]] {
      forgotten->settle({});
      cell->settle({});
    });
    ASSERT_EQ(wait_for_first_cell({}, cells.size(), [&cells](std::size_t i) -> Cell& { return *cells[i]; }), next);
    cells.erase(cells.begin() + static_cast<std::ptrdiff_t>(next));
  }
}

// Two threads settle the cell, two watch it and two wait for it, all at the same time.
TEST(Cell, IsThreadSafe) {
  for (int round = 0; round < 2000; ++round) {
    const auto cell = std::make_shared<Cell>();
    std::atomic<int> told{0};
    std::vector<std::thread> threads;
    for (const char* value : {"one", "two"}) {
      threads.emplace_back([cell, value] { cell->settle({value, nullptr, {}}); });
    }
    for (int i = 0; i < 2; ++i) {
      threads.emplace_back([&, cell] {
        for (int k = 0; k < 3; ++k)
          cell->watch([&told, cell] { told += cell->outcome().bytes().size() == 3 ? 1 : 100; });
      });
      threads.emplace_back([cell] {
        cell->wait();
        EXPECT_EQ(cell->outcome().bytes().size(), 3u);
      });
    }
    for (auto& thread : threads) thread.join();
    ASSERT_EQ(told, 6);
  }
}

}  // namespace
}  // namespace penstock::detail
