// Elements whose tasks fail because of the cluster: no policy drops them, and their tokens are not done.
#include <gtest/gtest.h>

#include <atomic>
#include <penstock/penstock.hpp>

#include "tests/client/local_cluster_case.hpp"

namespace penstock {
namespace {

struct ClusterOutage : LocalClusterCase {
  void emit_with_token(int x) {
    source.emit(x, Token::with_result([this](bool is_done) { ++(is_done ? done : not_done); }));
  }

  std::atomic<int> done{0};
  std::atomic<int> not_done{0};
};

int same_number(int x) { return x; }

TEST_F(ClusterOutage, AMissingWorkerIsNotSkipped) {
  scattered.map(same_number).with({.worker = "nobody"}).gather().on_error(ErrorPolicy::skip());
  for (int x = 0; x < 3; ++x) emit_with_token(x);
  EXPECT_THROW(source.drain(), NoWorker);
  EXPECT_EQ(not_done, 3);
}

TEST_F(ClusterOutage, AClosedClientIsNotSkipped) {
  scattered.map(same_number).gather().on_error(ErrorPolicy::skip());
  client.close();
  emit_with_token(1);
  EXPECT_THROW(source.drain(), TaskError);
  EXPECT_EQ(not_done, 1);
}

TEST_F(ClusterOutage, AFunctionOnAWorkerCanThrowUnavailable) {
  const auto write = [](int x) {
    if (x == 1) throw Unavailable("the database is down");
    if (x == 2) throw Error("a bad element");
    return x;
  };
  scattered.map(write).gather().on_error(ErrorPolicy::skip());
  for (int x = 0; x < 3; ++x) emit_with_token(x);
  EXPECT_THROW(source.drain(), TaskRaised);
  EXPECT_EQ(done, 2);
  EXPECT_EQ(not_done, 1);
}

TEST_F(ClusterOutage, AnElementWithoutAGatherIsNotDone) {
  scattered.map(same_number).with({.worker = "nobody"});
  emit_with_token(1);
  EXPECT_THROW(source.drain(), NoWorker);
  EXPECT_EQ(not_done, 1);
}

TEST(TaskErrors, AreOutagesIfTheTaskIsNotAtFault) {
  using Kind = TaskErrorKind;
  for (const Kind kind : {Kind::kCodeNotAvailable, Kind::kNoWorker, Kind::kCancelled}) {
    EXPECT_TRUE(is_outage(make_task_error({.kind = kind})));
  }
  for (const Kind kind : {Kind::kRaised, Kind::kWorkerLost, Kind::kBadArguments, Kind::kTimedOut}) {
    EXPECT_FALSE(is_outage(make_task_error({.kind = kind})));
  }
}

struct DeepTree {
  std::vector<DeepTree> children;
};
DeepTree tree_of_depth(int depth) {
  DeepTree root;
  DeepTree* last = &root;
  for (int i = 0; i < depth; ++i) last = &last->children.emplace_back();
  return root;
}

TEST_F(ClusterOutage, AValueThatIsTooDeepIsAtFault) {
  const auto count = [](const DeepTree& tree) { return tree.children.size(); };
  EXPECT_THROW(client.submit(count, tree_of_depth(1000)), std::invalid_argument);
  scattered.map(tree_of_depth).gather().on_error(ErrorPolicy::skip());
  emit_with_token(1000);
  source.drain();
  EXPECT_EQ(done, 1);
}

}  // namespace
}  // namespace penstock
