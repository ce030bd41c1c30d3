#include "tests/support/scheduler_core_fixture.hpp"

namespace penstock::scheduler::testing {
namespace {

class Ticks : public SchedulerCoreTest {
 protected:
  std::size_t heartbeats(Tick tick = {}) {
    std::vector<Action> out;
    core_->handle(tick, now_, out);
    return static_cast<std::size_t>(std::count_if(
        out.begin(), out.end(), [](const Action& a) { return std::holds_alternative<SendHeartbeats>(a); }));
  }
};

TEST_F(Ticks, SendHeartbeatsWhenTheyAreDue) {
  const TimePoint start = now_;
  EXPECT_EQ(core_->next_deadline(), start + 1s);
  now_ = start + 1s;
  EXPECT_EQ(heartbeats(), 1u);
  EXPECT_EQ(core_->next_deadline(), start + 2s);
}

TEST_F(Ticks, ThatAreEarlyDoNothing) {
  now_ += 999ms;
  EXPECT_EQ(heartbeats(), 0u);
}

TEST_F(Ticks, AfterALongPauseSendOneHeartbeat) {
  now_ += 10min;
  EXPECT_EQ(heartbeats(), 1u);
  EXPECT_EQ(core_->next_deadline(), now_ + 1s);
}

class OwnPause : public SchedulerCoreTest {
 protected:
  OwnPause() { all_alive_ = false; }

  void pause_for(Duration time) {
    now_ += time;
    handle(Tick{});
  }
  // Takes the actions, and returns how many of them close a connection.
  std::ptrdiff_t closed() {
    return std::ranges::count_if(taken(), [](const std::string& action) { return action.starts_with("close"); });
  }
};

TEST_F(OwnPause, DoesNotCountAsSilenceOfPeers) {
  have_one_of_each();
  pause_for(7s);
  advance(4s);
  EXPECT_THAT(taken(), IsEmpty());
  advance(1s);
  EXPECT_EQ(closed(), 2);
}

TEST_F(OwnPause, IsAlsoNoticedIfAMessageComesBeforeTheTick) {
  have_one_of_each();
  now_ += 7s;
  handle(ClientHeard{ClientId{1}});
  advance(4s);
  EXPECT_THAT(taken(), IsEmpty());
  advance(2s);
  EXPECT_EQ(closed(), 2);
}

TEST_F(OwnPause, DoesNotHideADeadPeerIfItRepeats) {
  have_client(1);
  for (int pauses = 0; pauses < 50; ++pauses) pause_for(7s);
  EXPECT_THAT(taken(), IsEmpty());
  pause_for(7s);
  EXPECT_EQ(closed(), 1);
}

TEST_F(OwnPause, DoesNotShortenTheSessionOfAnAbsentWorker) {
  have_worker(1, {.is_resumable = true});
  handle(WorkerInterrupted{WorkerId{1}});
  pause_for(1h);
  advance(29s);
  EXPECT_EQ(closed(), 0);
  advance(1s);
  EXPECT_EQ(closed(), 1);
}

}  // namespace
}  // namespace penstock::scheduler::testing
