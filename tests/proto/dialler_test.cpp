#include "proto/link/dialler.hpp"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

namespace penstock::proto_link {
namespace {

using namespace std::chrono_literals;

class DiallerTest : public testing::Test {
 protected:
  // Returns what the dialler does, as text.
  std::string handle(const Event& event) {
    std::vector<Action> actions;
    dialler_->handle(event, now_, actions);
    std::string text;
    for (const Action& action : actions) text += (text.empty() ? "" : ", ") + name_of(action);
    return text;
  }
  // Moves the time to the next deadline at which the dialler does something.
  std::string wait() {
    std::string actions;
    while (actions.empty()) {
      now_ = dialler_->next_deadline().value();
      actions = handle(Tick{});
    }
    return actions;
  }
  void connect() {
    EXPECT_EQ(handle(Start{}), "dial");
    EXPECT_EQ(handle(Welcomed{1s, 5s}), "");
  }
  static std::string name_of(const Action& action) {
    if (std::holds_alternative<Dial>(action)) return "dial";
    if (std::holds_alternative<Close>(action)) return "close";
    if (std::holds_alternative<SayGoodbye>(action)) return "goodbye";
    if (std::holds_alternative<EndSession>(action)) return "end";
    if (std::holds_alternative<Beat>(action)) return "beat";
    if (const auto* lost = std::get_if<Lost>(&action)) return "lost: " + lost->why;
    const Over& over = std::get<Over>(action);
    return "over " + std::to_string(static_cast<int>(over.how)) + ": " + over.why;
  }
  static std::string over(Ending how, const std::string& why) {
    return "over " + std::to_string(static_cast<int>(how)) + ": " + why;
  }
  Ended lost(double random = 1) { return {Ending::kLost, "broken", random}; }

  TimePoint now_{1h};
  std::optional<Dialler> dialler_{Policy{}};
};

TEST_F(DiallerTest, BeatsWhileItIsConnected) {
  connect();
  const TimePoint start = now_;
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(wait(), "beat");
    handle(Heard{now_});
  }
  EXPECT_EQ(now_, start + 2s);
}

TEST_F(DiallerTest, ReconnectsAfterPausesThatDouble) {
  connect();
  EXPECT_EQ(handle(lost()), "end, lost: broken");
  Duration before{};
  for (int i = 0; i < 8; ++i) {
    const TimePoint start = now_;
    EXPECT_EQ(wait(), "dial");
    EXPECT_GE(now_ - start, before);
    EXPECT_LE(now_ - start, 1s);
    before = now_ - start;
    EXPECT_EQ(handle(lost()), "") << "it says once that the scheduler is lost";
  }
  EXPECT_EQ(before, 1s);
}

TEST_F(DiallerTest, DoesNotHurryIfConnectionsEndAtOnce) {
  connect();
  Duration pause{};
  for (int i = 0; i < 8; ++i) {
    handle(lost());
    const TimePoint start = now_;
    EXPECT_EQ(wait(), "dial");
    pause = now_ - start;
    handle(Welcomed{1s, 5s});
  }
  EXPECT_EQ(pause, 1s);
  wait();  // a heartbeat
  handle(Heard{now_ + 1s});
  wait();  // a connection that lives for this long is a good one
  handle(lost());
  const TimePoint start = now_;
  wait();
  EXPECT_EQ(now_ - start, 50ms);
}

TEST_F(DiallerTest, ClosesASilentConnection) {
  connect();
  std::string action;
  while ((action = wait()) == "beat") {
  }
  EXPECT_EQ(action, "close");
  EXPECT_EQ(now_, TimePoint(1h) + 5s);
  EXPECT_EQ(handle({Ended{Ending::kLost, "CANCELLED", 0}}), "end, lost: the scheduler has sent nothing for 5000 ms");
}

TEST_F(DiallerTest, ClosesAConnectionWithoutAnAnswer) {
  EXPECT_EQ(handle(Start{}), "dial");
  EXPECT_EQ(wait(), "close");
  EXPECT_EQ(now_, TimePoint(1h) + 5s);
}

TEST_F(DiallerTest, EndsWhenItIsRefused) {
  EXPECT_EQ(handle(Start{}), "dial");
  EXPECT_EQ(handle(Ended{Ending::kRefused, "wrong token", 0}), over(Ending::kRefused, "wrong token"));
  EXPECT_FALSE(dialler_->next_deadline());
}

TEST_F(DiallerTest, EndsWhenTheOwnerDoesNotAcceptTheScheduler) {
  EXPECT_EQ(handle(Start{}), "dial");
  EXPECT_EQ(handle(HangUp{"another protocol", true}), "close");
  EXPECT_EQ(handle(lost()), over(Ending::kRefused, "another protocol"));
}

TEST_F(DiallerTest, WaitsForItsNameForAWhile) {
  handle(Start{});
  std::string action;
  while ((action = handle(Ended{Ending::kNameTaken, "there is a w1", 1})).find("over") == std::string::npos) {
    ASSERT_EQ(wait(), "dial");
  }
  EXPECT_EQ(action, over(Ending::kRefused, "there is a w1"));
  EXPECT_GE(now_, TimePoint(1h) + 10s);
  EXPECT_LE(now_, TimePoint(1h) + 12s);
}

TEST_F(DiallerTest, GivesUpAfterItsTimeouts) {
  dialler_.emplace(Policy{.first_timeout = 3s, .reconnect_timeout = 7s});
  handle(Start{});
  handle(lost());
  std::string action;
  while (wait() == "dial" && (action = handle(lost())).empty()) {
  }
  EXPECT_EQ(action, over(Ending::kAbandoned, "broken"));
  EXPECT_EQ(now_, TimePoint(1h) + 3s);
}

TEST_F(DiallerTest, DialsAgainUntilTheFirstTimeout) {
  dialler_.emplace(Policy{.first_timeout = 500ms});
  const TimePoint start = now_;
  EXPECT_EQ(handle(Start{}), "dial");
  EXPECT_EQ(handle(lost()), "lost: broken");
  for (const Duration time : {50ms, 150ms, 350ms, 500ms}) {
    EXPECT_EQ(wait(), "dial");
    EXPECT_EQ(now_ - start, time);
    EXPECT_EQ(handle(lost()), time < 500ms ? "" : over(Ending::kAbandoned, "broken"));
  }
}

TEST_F(DiallerTest, LeavesWhenItsConnectionEnds) {
  connect();
  EXPECT_EQ(handle(Leave{}), "");
  EXPECT_EQ(handle(lost()), "end, " + over(Ending::kStopped, "broken"));
}

TEST_F(DiallerTest, LeavesAtOnceWithoutAConnection) {
  connect();
  handle(lost());
  EXPECT_EQ(handle(Leave{}), over(Ending::kStopped, ""));
}

TEST_F(DiallerTest, StopsInEachState) {
  EXPECT_EQ(handle(Stop{}), over(Ending::kStopped, ""));
  dialler_.emplace(Policy{});
  connect();
  EXPECT_EQ(handle(Stop{}), "close");
  EXPECT_EQ(handle(Stop{}), "");
  EXPECT_EQ(handle(lost()), "end, " + over(Ending::kStopped, "this process is stopping"));
}

class ResumingDialler : public DiallerTest {
 protected:
  ResumingDialler() {
    handle(Start{});
    handle(Welcomed{1s, 5s, 30s});
  }
};

TEST_F(ResumingDialler, KeepsItsSessionUntilItsTimeout) {
  const TimePoint start = now_;
  EXPECT_EQ(handle(lost()), "lost: broken");
  std::string action;
  while (wait() == "dial" && (action = handle(lost())).empty()) {
  }
  EXPECT_EQ(action, "end");
  EXPECT_GE(now_ - start, 30s);
  EXPECT_LE(now_ - start, 31s);
  EXPECT_EQ(wait(), "dial");
}

TEST_F(ResumingDialler, BeginsANewSessionAtOnceIfTheSchedulerHasForgottenIt) {
  handle(lost());
  EXPECT_EQ(wait(), "dial");
  EXPECT_EQ(handle(Ended{Ending::kClosed, "unknown", 1}), "end, dial");
  EXPECT_EQ(handle(Ended{Ending::kClosed, "it stops", 1}), "") << "it pauses before further attempts";
}

TEST_F(ResumingDialler, SaysGoodbyeAndWaitsASecondForTheAnswer) {
  const TimePoint start = now_;
  EXPECT_EQ(handle(Stop{}), "goodbye");
  EXPECT_EQ(wait(), "close");
  EXPECT_EQ(now_ - start, 1s);
  EXPECT_EQ(handle(lost()), "end, " + over(Ending::kStopped, "this process is stopping"));
}

TEST_F(ResumingDialler, ResumesWhileItLeavesButBeginsNoFurtherSession) {
  handle(Leave{});
  EXPECT_EQ(handle(lost()), "lost: broken");
  EXPECT_EQ(wait(), "dial");
  EXPECT_EQ(handle(Ended{Ending::kClosed, "unknown", 1}), "end, " + over(Ending::kStopped, "unknown"));
}

TEST_F(ResumingDialler, StopsAtOnceWithoutAConnection) {
  handle(lost());
  EXPECT_EQ(handle(Stop{}), "end, " + over(Ending::kStopped, ""));
}

TEST_F(DiallerTest, BeatsAfterItsOwnPauseAndWaitsForTheRestOfTheSilence) {
  connect();
  const TimePoint heard = now_;
  EXPECT_EQ(wait(), "beat");
  now_ += 7s;
  const TimePoint resumed = now_;
  handle(Heard{heard});
  EXPECT_EQ(handle(Tick{}), "beat");
  std::string action;
  while ((action = wait()) == "beat") handle(Heard{heard});
  EXPECT_EQ(action, "close");
  EXPECT_EQ(now_ - resumed, 4900ms);
}

TEST_F(DiallerTest, KeepsASchedulerThatItHearsBetweenItsPauses) {
  connect();
  for (int i = 0; i < 200; ++i) {
    const TimePoint heard = now_ + 1ms;
    now_ += 7s;
    handle(Heard{heard});
    ASSERT_EQ(handle(Tick{}), "beat");
  }
}

TEST_F(DiallerTest, ClosesASilentConnectionAlthoughItPausesAgainAndAgain) {
  connect();
  const TimePoint heard = now_;
  for (int pauses = 1; pauses <= 50; ++pauses) {
    now_ += 7s;
    handle(Heard{heard});
    ASSERT_EQ(handle(Tick{}), pauses < 50 ? "beat" : "close");
  }
}

TEST_F(DiallerTest, DoesNotGiveUpBecauseOfItsOwnPause) {
  dialler_.emplace(Policy{.first_timeout = 3s});
  EXPECT_EQ(handle(Start{}), "dial");
  now_ += 1h;
  EXPECT_EQ(handle(Tick{}), "");
  EXPECT_EQ(handle(lost()), "lost: broken");
}

TEST_F(ResumingDialler, KeepsItsSessionThroughItsOwnPause) {
  EXPECT_EQ(handle(lost()), "lost: broken");
  now_ += 1h;
  EXPECT_EQ(handle(Tick{}), "dial");
  EXPECT_EQ(handle(lost()), "");
}

}  // namespace
}  // namespace penstock::proto_link
