#include "client/streams/ordered_queue.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <set>

namespace penstock::detail {
namespace {

struct OrderedQueueTest : testing::Test {
  CellPtr push() {
    auto cell = std::make_shared<Cell>();
    queue->push({}, cell);
    return cell;
  }
  static void settle(const CellPtr& cell, std::string value) { cell->settle({std::move(value), nullptr, {}}); }
  std::string pop() {
    auto item = queue->pop();
    if (!item) return "nothing";
    return item->cell ? item->cell->outcome().value : "end";
  }

  int announced = 0;
  std::shared_ptr<OrderedQueue> queue = std::make_shared<OrderedQueue>([this] { ++announced; });
};

TEST_F(OrderedQueueTest, ReturnsElementsInOrderWhicheverSettlesFirst) {
  auto a = push(), b = push(), c = push();
  settle(c, "c");
  settle(b, "b");
  EXPECT_EQ(announced, 0);
  EXPECT_EQ(pop(), "nothing");
  settle(a, "a");
  EXPECT_EQ(announced, 1);
  EXPECT_EQ(pop(), "a");
  EXPECT_EQ(pop(), "b");
  EXPECT_EQ(pop(), "c");
  EXPECT_EQ(pop(), "nothing");
}

TEST_F(OrderedQueueTest, AnnouncesOnceUntilItWasFoundEmpty) {
  auto a = push(), b = push();
  settle(a, "a");
  settle(b, "b");
  EXPECT_EQ(announced, 1);
  while (pop() != "nothing") {
  }
  settle(push(), "c");
  EXPECT_EQ(announced, 2);
}

TEST_F(OrderedQueueTest, LetsAProbeWaitOnlyForEarlierElementsInAnyOrder) {
  queue = std::make_shared<OrderedQueue>([] {}, Order::kCompletion);
  auto a = push();
  queue->push_mark(Mark::probe(), {});
  auto b = push(), c = push();
  settle(b, "b");
  EXPECT_EQ(pop(), "b");
  EXPECT_EQ(pop(), "nothing");
  settle(a, "a");
  EXPECT_EQ(pop(), "a");
  EXPECT_TRUE(queue->pop().value().mark.is_probe());
  settle(c, "c");
  EXPECT_EQ(pop(), "c");
}

TEST_F(OrderedQueueTest, ReturnsTheEndAfterTheElements) {
  auto a = push();
  queue->push_mark(kEndMark, {});
  EXPECT_EQ(pop(), "nothing");
  settle(a, "a");
  EXPECT_EQ(pop(), "a");
  EXPECT_EQ(pop(), "end");
}

TEST_F(OrderedQueueTest, ReturnsItsCellsWhenItIsAbandoned) {
  auto a = push(), b = push();
  EXPECT_EQ(queue->abandon(), (std::vector<CellPtr>{a, b}));
  settle(a, "a");
  EXPECT_EQ(announced, 0);
  EXPECT_EQ(pop(), "nothing");
}

TEST_F(OrderedQueueTest, ByKeyWaitsForThoseOfTheSameKeyOnly) {
  const auto by_key = std::make_shared<OrderedQueue>([this] { ++announced; }, Order::kKey);
  queue = by_key;
  std::vector<CellPtr> cells;
  for (const std::uint64_t key : {1, 2, 1, 2}) {
    cells.push_back(std::make_shared<Cell>());
    queue->push({}, cells.back(), key);
  }
  queue->push_mark(kEndMark, {});
  EXPECT_EQ(queue->size(), 4u);
  settle(cells[2], "1b");
  EXPECT_EQ(pop(), "nothing");
  settle(cells[1], "2a");
  EXPECT_EQ(pop(), "2a");
  EXPECT_EQ(pop(), "nothing");
  settle(cells[0], "1a");
  EXPECT_EQ(pop(), "1a");
  EXPECT_EQ(pop(), "1b");
  EXPECT_EQ(pop(), "nothing");
  settle(cells[3], "2b");
  EXPECT_EQ(pop(), "2b");
  EXPECT_EQ(pop(), "end");
}

// Each element has its number as its value and its time.
struct RunsByKey : testing::Test {
  struct Owner final : SlotOwner {
    void free_slots(std::size_t, std::size_t) override {}
    void leave() override {}
    void observe(Duration, std::size_t, std::size_t) override {}
  };
  struct Unsettled {
    CellPtr cell;
    std::size_t first;
    std::size_t size;
  };

  Unsettled push(const std::vector<std::uint64_t>& of_run, EventNanos earlier = 0) {
    const Unsettled run{std::make_shared<Cell>(), keys.size(), of_run.size()};
    std::vector<Ticket::Element> elements;
    for (const std::uint64_t key : of_run) {
      const auto time = static_cast<EventNanos>(keys.size()) - std::exchange(earlier, 0);
      elements.push_back({Stamp({}, is_timed ? time : kUntimed, keys.size()), {.key = key}});
      keys.push_back(key);
    }
    queue->push(Ticket(std::make_shared<Owner>(), std::move(elements)), run.cell, of_run.front());
    return run;
  }
  void settle(const Unsettled& run) {
    const auto texts = std::make_shared<std::vector<std::string>>();
    for (std::size_t i = run.first; i < run.first + run.size; ++i) texts->push_back(std::to_string(i));
    run.cell->settle(outcome_of({texts->begin(), texts->end()}, texts));
  }
  // Returns the numbers of the elements of each item.
  std::vector<std::vector<std::size_t>> pop_all() {
    std::vector<std::vector<std::size_t>> items;
    while (const auto item = queue->pop()) {
      if (!item->cell) {
        EXPECT_GE(left.size(), static_cast<std::size_t>(item->mark.time)) << "a mark has overtaken an element";
        continue;
      }
      items.emplace_back();
      for (std::size_t i = 0; i < item->ticket.size(); ++i) {
        const std::size_t number = items.back().emplace_back(item->ticket.stamp(i).partition);
        const Outcome& outcome = item->cell->outcome();
        EXPECT_TRUE(outcome.error || (item->is_run() ? item->values()[i] : outcome.bytes()) == std::to_string(number));
        EXPECT_TRUE(left.insert(number).second);
        EXPECT_FALSE(waits(number));
      }
    }
    return items;
  }
  bool waits(std::size_t number) const {
    for (std::size_t i = 0; i < number; ++i) {
      if (keys[i] == keys[number] && !left.contains(i)) return true;
    }
    return false;
  }

  using Items = std::vector<std::vector<std::size_t>>;
  std::shared_ptr<OrderedQueue> queue = std::make_shared<OrderedQueue>([] {}, Order::kKey);
  std::vector<std::uint64_t> keys;
  std::set<std::size_t> left;
  bool is_timed = false;
};

TEST_F(RunsByKey, StayWholeUnlessOnlySomeOfTheirKeysWait) {
  const Unsettled a = push({1, 2, 1}), b = push({2, 1}), c = push({3, 3, 1, 4});
  settle(b);
  EXPECT_EQ(pop_all(), Items());
  settle(c);
  EXPECT_EQ(pop_all(), (Items{{5, 6}, {8}}));
  settle(a);
  EXPECT_EQ(pop_all(), (Items{{0, 1, 2}, {3, 4}, {7}}));
}

TEST_F(RunsByKey, LetOnlyTheKeyOfALateElementWaitForAllEarlierElements) {
  is_timed = true;
  const Unsettled a = push({1, 1});
  queue->push_mark(Mark::watermark(2), {});
  settle(push({2, 3, 2}, 2));
  EXPECT_EQ(pop_all(), (Items{{3}}));
  settle(a);
  EXPECT_EQ(pop_all(), (Items{{0, 1}, {2}, {4}}));
}

TEST_F(RunsByKey, ReleaseEachElementAsSoonAsItsKeyAllows) {
  for (unsigned seed = 0; seed < 200 && !HasFailure(); ++seed) {
    std::mt19937 random(seed);
    keys.clear();
    left.clear();
    queue = std::make_shared<OrderedQueue>([] {}, Order::kKey);
    is_timed = seed % 2 == 0;
    std::vector<Unsettled> open;
    std::set<std::size_t> finished;
    while (keys.size() < 60 || !open.empty()) {
      if (keys.size() < 60 && (open.empty() || random() % 2 == 0)) {
        std::vector<std::uint64_t> of_run(1 + random() % 8);
        for (std::uint64_t& key : of_run) key = random() % (1 + seed % 20);
        open.push_back(push(of_run));
        if (is_timed && random() % 3 == 0) queue->push_mark(Mark::watermark(static_cast<EventNanos>(keys.size())), {});
        continue;
      }
      std::swap(open[random() % open.size()], open.back());
      const Unsettled run = open.back();
      open.pop_back();
      if (run.size > 1 && random() % 3 == 0) {
        const std::size_t half = 1 + random() % (run.size - 1);
        RunBuilder parts(nullptr, {}, 0);
        parts.add(half, open.emplace_back(Unsettled{std::make_shared<Cell>(), run.first, half}).cell);
        parts.add(run.size - half,
                  open.emplace_back(Unsettled{std::make_shared<Cell>(), run.first + half, run.size - half}).cell);
        forward(parts.take(), run.cell);
        continue;
      }
      random() % 5 == 0 ? run.cell->settle({"", std::make_exception_ptr(1), {}}) : settle(run);
      for (std::size_t i = 0; i < run.size; ++i) finished.insert(run.first + i);
      pop_all();
      for (const std::size_t number : finished) EXPECT_TRUE(left.contains(number) || waits(number)) << seed;
    }
    EXPECT_EQ(left.size(), keys.size());
    EXPECT_EQ(queue->size(), 0u);
  }
}

}  // namespace
}  // namespace penstock::detail
