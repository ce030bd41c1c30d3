#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "worker/core/core.hpp"

namespace penstock::worker {
namespace {

// A worker with one thread that runs the task 1. The task 2 needs its result and an uploaded one.
class Followers : public ::testing::Test {
 protected:
  Followers() {
    handle(Connected{});
    handle(PlanArrived{PlanId{1}});
    handle(ResultsUploaded{{{7, absl::Cord("uploaded")}}});
    arrive(1, {});
    arrive(2, {{1, 1}, {2, 7}});
  }

  std::vector<Action> arrive(std::uint64_t id, std::vector<proto_gaps::Gap> gaps) {
    return handle(TaskArrived{.task = TaskId{id},
                              .attempt = 1,
                              .plan = PlanId{1},
                              .input = absl::Cord("(,)"),
                              .key = id,
                              .gaps = std::move(gaps)});
  }
  std::vector<Action> handle(Event event) {
    std::vector<Action> out;
    core_.handle(std::move(event), {}, out);
    core_.check_invariants();
    return out;
  }

  Core core_{{}};
};

TEST_F(Followers, StartWhenTheirInputEndsWithoutAnyMessage) {
  EXPECT_EQ(std::get<Execute>(handle(ThreadFinished{0, "first"}).back()).input, "(first,uploaded)");
}

TEST_F(Followers, DoNotGetTheResultOfACancelledTask) {
  handle(TasksCancelled{{TaskId{1}}});
  EXPECT_TRUE(std::holds_alternative<SendDone>(handle(ThreadFinished{0, "incomplete"}).back()));
  handle(TasksCancelled{{TaskId{2}}});
  EXPECT_EQ(core_.followers(), 0U);
}

TEST_F(Followers, AreReturnedIfTheirInputHasBecomeLong) {
  EXPECT_EQ(std::get<SendReturned>(handle(ThreadFinished{0, "first", kLongTask}).back()).task, TaskId{2});
}

TEST_F(Followers, FailIfAGapIsInvalidOrItsResultIsUnknown) {
  for (const proto_gaps::Gap gap : {proto_gaps::Gap{4, 7}, proto_gaps::Gap{0, 99}})
    EXPECT_EQ(std::get<Failure>(std::get<SendDone>(arrive(3, {gap}).at(0)).result).kind, FailureKind::kRefused);
}

}  // namespace
}  // namespace penstock::worker
