// The totals of rows in streams with branches, joins and chained windows.
#include "scheduler/monitor/stream_rows.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <initializer_list>
#include <vector>

#include "scheduler/monitor/stream_time.hpp"

namespace penstock::scheduler {
namespace {

class TotalsOfRows : public ::testing::Test {
 protected:
  std::uint64_t add(std::initializer_list<std::uint64_t> inputs, RowCounts rows = {}, const char* kind = "map") {
    StreamNode& node = stream_.nodes.emplace_back();
    node.id = stream_.nodes.size();
    node.kind = node.role = kind;
    node.rows = rows;
    if (node.role == "window") node.time.emplace().late = static_cast<std::uint64_t>(rows.late);
    for (const std::uint64_t input : inputs) stream_.edges.push_back({input, node.id});
    return node.id;
  }
  void expect_totals(RowCounts expected) const {
    std::vector<const NodeReport*> nodes;
    nodes.reserve(stream_.nodes.size());
    for (const StreamNode& node : stream_.nodes) nodes.push_back(&node);
    StreamRows rows;
    add_up(nodes, stream_.edges, rows);
    EXPECT_EQ(rows.all, expected);
  }

  StreamSnapshot stream_;
};

TEST_F(TotalsOfRows, CountARowOnceInBranchesAndChainedWindows) {
  const auto valid = add({add({}, {.read = 8689})}, {.filtered = 88});
  for (const std::int64_t results : {100, 80, 58}) {
    const auto counts = add({valid}, {.late = 1, .aggregated = 8600}, "window");
    const auto ranks = add({counts}, {.aggregated = 500}, "window");
    add({add({ranks}, {}, "flatten")}, {.written = results});
  }
  expect_totals({.read = 8689, .filtered = 88, .late = 1, .aggregated = 8600, .written = 238});
  EXPECT_EQ(event_time_of(stream_).value_or(TimeReport()).late, 1U);
}

TEST_F(TotalsOfRows, FollowTheLargestBranchOfEachCountButHaveAllFailures) {
  const auto source = add({}, {.read = 100});
  add({add({source}, {.filtered = 30, .failed = 2})}, {.written = 68});
  add({add({source}, {.filtered = 5, .failed = 1})}, {.waiting = 4, .written = 90});
  expect_totals({.read = 100, .filtered = 30, .failed = 3, .waiting = 4, .written = 90});
}

TEST_F(TotalsOfRows, AddTheSourcesOfAJoinAndCountItsResultsOnce) {
  const auto frames = add({add({}, {.read = 100})}, {.filtered = 10});
  const auto darks = add({add({}, {.read = 20})}, {.filtered = 3});
  add({add({frames, darks}, {.filtered = 5})}, {.written = 85});
  expect_totals({.read = 120, .filtered = 18, .written = 85});
}

TEST_F(TotalsOfRows, DoNotExceedTheRowsReadWhenBranchesMeetAgain) {
  const auto frames = add({}, {.read = 10});
  add({add({frames}), add({frames}), add({}, {.read = 3})}, {.filtered = 20});
  expect_totals({.read = 13, .filtered = 13});
}

TEST_F(TotalsOfRows, HaveTheRowsThatFlattenAdds) {
  const auto words = add({add({}, {.read = 10})}, {}, "flatten");
  add({add({words}, {.filtered = 300})}, {.written = 700});
  add({words}, {.written = 1000});
  expect_totals({.read = 10, .filtered = 300, .written = 1000});
}

TEST_F(TotalsOfRows, CountEachNodeOfACycleOnce) {
  const auto back = add({});
  const auto all = add({add({}, {.read = 100}), back}, {.filtered = 1});
  stream_.edges.push_back({add({all}, {.filtered = 2}), back});
  stream_.edges.push_back({all, 999});
  add({all}, {.written = 97});
  expect_totals({.read = 100, .filtered = 3, .written = 97});
}

TEST_F(TotalsOfRows, KeepTheCounterOfLateElementsFromFalling) {
  const auto left = add({}, {.read = 100});
  add({left}, {.late = 5}, "window");
  const auto both = add({left, add({}, {.read = 100})}, {.late = 4}, "window");
  stream_.event_time = event_time_of(stream_);
  stream_.nodes.at(both - 1).time.emplace().late = 6;
  EXPECT_EQ(event_time_of(stream_).value_or(TimeReport()).late, 9U);
}

}  // namespace
}  // namespace penstock::scheduler
