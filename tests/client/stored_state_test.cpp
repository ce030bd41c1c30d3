#include "client/core/stored_state.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "tests/support/matchers.hpp"

namespace penstock::client {
namespace {

using penstock::matchers::ElementsAre;
using testing::IsEmpty;
using Need = StoredState::Need;

LocationPtr on(std::string worker) { return std::make_shared<const Location>(Location{std::move(worker)}); }

SharedText text(std::string_view bytes) { return std::make_shared<const std::string_view>(bytes); }

TEST(StoredState, IsAvailableInTheSessionInWhichItWasMade) {
  StoredState state(on("a"), 1);
  EXPECT_EQ(state.needed_by(TaskId{7}, 1), Need::kReady);
  EXPECT_EQ(state.needed_by(TaskId{7}, 2), Need::kMake);
  EXPECT_FALSE(state.is_stored());
}

TEST(StoredState, IsMadeOnceForAllWaitingTasks) {
  StoredState state(on("a"), 1);
  EXPECT_TRUE(state.lose(1));
  EXPECT_EQ(state.needed_by(TaskId{7}, 1), Need::kMake);
  EXPECT_EQ(state.needed_by(TaskId{8}, 1), Need::kWaits);
  EXPECT_THAT(state.made(on("b"), 1), ElementsAre(TaskId{7}, TaskId{8}));
  EXPECT_EQ(state.where()->worker, "b");
  EXPECT_EQ(state.needed_by(TaskId{9}, 1), Need::kReady);
}

TEST(StoredState, IsLostOnceForEachVersion) {
  StoredState state(on("a"), 1);
  EXPECT_TRUE(state.lose(1));
  EXPECT_FALSE(state.lose(1));
  state.needed_by(TaskId{7}, 1);
  state.made(on("b"), 1);
  EXPECT_FALSE(state.lose(1));  // this report is about the old value, which has been replaced
  EXPECT_TRUE(state.lose(2));
}

TEST(StoredState, MayBeInTheClient) {
  StoredState state;
  EXPECT_EQ(state.needed_by(TaskId{7}, 1), Need::kMake);
  EXPECT_THAT(state.made(text("bytes")), ElementsAre(TaskId{7}));
  EXPECT_EQ(state.needed_by(TaskId{8}, 2), Need::kReady);  // in any session
  EXPECT_EQ(*state.bytes(), "bytes");
  EXPECT_FALSE(state.let_go());
  EXPECT_EQ(state.needed_by(TaskId{9}, 2), Need::kMake);
}

TEST(StoredState, MayFailToBeMade) {
  StoredState state;
  state.needed_by(TaskId{7}, 1);
  EXPECT_THAT(state.failed(), ElementsAre(TaskId{7}));
  EXPECT_EQ(state.needed_by(TaskId{8}, 1), Need::kMake);
}

TEST(StoredState, IsFreedOnceOnItsWorker) {
  StoredState state(on("a"), 1);
  EXPECT_TRUE(state.let_go());
  EXPECT_FALSE(state.let_go());
  state.needed_by(TaskId{7}, 1);
  EXPECT_FALSE(state.let_go());  // it is being made
  EXPECT_THAT(state.made(on("b"), 1), ElementsAre(TaskId{7}));
  EXPECT_THAT(state.failed(), IsEmpty());
}

}  // namespace
}  // namespace penstock::client
