#include "client/core/ledger.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <random>
#include <set>
#include <vector>

#include "client/core/submissions.hpp"

namespace penstock::client {
namespace {

TaskId add(Ledger<int>& ledger, int task) {
  const TaskId id = ledger.next_id();
  ledger.add(int{task});
  return id;
}

std::vector<TaskId> left_in(Ledger<int>& ledger) {
  std::vector<TaskId> ids;
  ledger.for_each([&](TaskId id, int) { ids.push_back(id); });
  return ids;
}

TEST(Submissions, KeepNoMemoryOfThoseThatEndAfterAnUnfinishedOne) {
  Submissions sent;
  ASSERT_EQ(sent.next_id(), SendId{1});
  sent.add({TaskId{7}, {}});
  std::set<const Submission*> places;
  for (int i = 0; i < 100'000; ++i) {
    const SendId id = sent.next_id();
    sent.add({TaskId{8}, {}});
    places.insert(sent.find(id));
    sent.take(id);
  }
  EXPECT_LT(places.size(), 1000U);
  EXPECT_EQ(sent.find(SendId{0}), nullptr);
  EXPECT_EQ(sent.find(SendId{2}), nullptr);
  EXPECT_EQ(sent.take(SendId{1}).task, TaskId{7});
  EXPECT_TRUE(sent.empty());
}

TEST(Ledger, GivesAscendingIds) {
  Ledger<int> ledger;
  const TaskId first = add(ledger, 1);
  EXPECT_LT(first, add(ledger, 2));
}

TEST(Ledger, FindsATaskUntilItIsErased) {
  Ledger<int> ledger;
  const TaskId id = add(ledger, 5);
  ASSERT_NE(ledger.find(id), nullptr);
  EXPECT_EQ(*ledger.find(id), 5);
  ledger.erase(id);
  EXPECT_EQ(ledger.find(id), nullptr);
  EXPECT_EQ(ledger.size(), 0u);
}

TEST(Ledger, DoesNotFindUnknownTasks) {
  Ledger<int> ledger;
  EXPECT_EQ(ledger.find(TaskId{0}), nullptr);
  EXPECT_EQ(ledger.find(ledger.next_id()), nullptr);
  EXPECT_EQ(ledger.find(TaskId{~std::uint64_t{0}}), nullptr);
}

TEST(Ledger, KeepsAFewOldTasksAmongManyFinishedOnes) {
  Ledger<int> ledger;
  std::vector<TaskId> old;
  for (int i = 0; i < 100'000; ++i) {
    const TaskId id = add(ledger, i);
    if (i % 1000 == 1) {
      old.push_back(id);
    } else {
      ledger.erase(id);
    }
  }
  EXPECT_EQ(left_in(ledger), old);
  for (std::size_t i = 0; i < old.size(); ++i) EXPECT_EQ(*ledger.find(old[i]), static_cast<int>(i) * 1000 + 1);
}

// Compares the ledger with a std::map.
TEST(Ledger, IsCorrectInAnyOrder) {
  std::mt19937 random(1);
  for (int round = 0; round < 20; ++round) {
    Ledger<int> ledger;
    std::map<TaskId, int> model;
    for (int step = 0; step < 5000; ++step) {
      if (model.empty() || random() % 100 < (step / 1000 % 2 == 0 ? 60U : 40U)) {
        const int task = static_cast<int>(random());
        model.emplace(add(ledger, task), task);
      } else {
        auto chosen = model.lower_bound(TaskId{static_cast<std::uint64_t>(model.begin()->first) + random() % 2000});
        if (chosen == model.end()) chosen = model.begin();
        ASSERT_EQ(*ledger.find(chosen->first), chosen->second);
        ledger.erase(chosen->first);
        ASSERT_EQ(ledger.find(chosen->first), nullptr);
        model.erase(chosen);
      }
      ASSERT_EQ(ledger.size(), model.size());
    }
    std::vector<TaskId> expected;
    for (const auto& [id, task] : model) expected.push_back(id);
    EXPECT_EQ(left_in(ledger), expected);
  }
}

}  // namespace
}  // namespace penstock::client
