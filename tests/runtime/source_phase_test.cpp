// The phases of a source, its wind-down, and when it has nothing to give.
#include "penstock/detail/sources/source_phase.hpp"

#include <array>
#include <vector>

#include "penstock/own_node.hpp"
#include "tests/runtime/stream_support.hpp"
#include "tests/runtime/temp_folder.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests

TEST(SourcePhases, FollowTheTable) {
  using enum detail::SourcePhase;
  using enum detail::SourceAction;
  constexpr auto kSeeks = kSeekingPosition;
  constexpr auto kWinds = kWindingDown;
  // A row for each phase, and a column for each event, in the order of their declarations.
  // clang-format off
  constexpr std::array<std::array<detail::SourceStep, 6>, 6> kTable{{
    // start              before position       with backlog               cancel                 wind down          return
    {{{kRunning, kSpawn},  {kIdle, kNone},       {kIdle, kNone},            {kIdle, kNone},        {kIdle, kNone},    {kIdle, kNone}}},
    {{{kRunning, kNone},   {kSeeks, kHurry},     {kFinishing, kCallOnStop}, {kCancelled, kCancel}, {kWinds, kGiveUp}, {kIdle, kEndStream}}},
    {{{kSeeks, kNone},     {kSeeks, kHurry},     {kFinishing, kCallOnStop}, {kCancelled, kCancel}, {kWinds, kGiveUp}, {kIdle, kEndStream}}},
    {{{kFinishing, kNone}, {kFinishing, kHurry}, {kFinishing, kNone},       {kCancelled, kCancel}, {kWinds, kGiveUp}, {kIdle, kEndRun}}},
    {{{kCancelled, kNone}, {kCancelled, kNone},  {kCancelled, kNone},       {kCancelled, kNone},   {kWinds, kNone},   {kIdle, kEndRun}}},
    {{{kWinds, kNone},     {kWinds, kNone},      {kWinds, kNone},           {kWinds, kNone},       {kWinds, kNone},   {kIdle, kEndRun}}},
  }};
  // clang-format on
  for (std::size_t phase = 0; phase < kTable.size(); ++phase) {
    for (std::size_t event = 0; event < kTable[phase].size(); ++event) {
      EXPECT_EQ(handle(static_cast<detail::SourcePhase>(phase), static_cast<detail::SourceEvent>(event)),
                kTable[phase][event])
          << "phase " << phase << ", event " << event;
    }
  }
}

// Emits two elements with tokens in its first run, and waits up to 10 s for each release.
class SourceThatWindsDown : public ::testing::Test {
 protected:
  asio::awaitable<void> body(Emitter<int> out) {
    try {
      for (int x = 0; x < 2 && ends == 0; ++x) {
        ++unreleased;
        Token token = Token::with_result([this](bool done) { --unreleased, not_done += done ? 0 : 1; });
        co_await out.emit(x, std::move(token));
      }
      co_await out.pause(1h);
    } catch (const std::system_error&) {  // it was stopped
    }
    co_await asio::this_coro::reset_cancellation_state(asio::disable_cancellation());
    auto last = out.node().wind_down([this] { return ++looks, unreleased; }, 10s);
    co_await std::move(last);
    ++ends;
  }

  struct Keeper : Operator<Keeper, int, int> {
    Keeper(const NodeContext& context, std::vector<Token>* into) : Operator(context, "keeper"), tokens(into) {}
    void receive(int /*value*/, Delivery& delivery) const { tokens->push_back(delivery.token()); }
    std::vector<Token>* tokens;
  };

  void SetUp() override {
    source.attach<Keeper>(&tokens);
    source.start();
    loop.advance(1s);
    source.stop();
    loop.advance(0s);
  }

  std::size_t unreleased = 0;
  int not_done = 0;
  int looks = 0;
  int ends = 0;
  std::vector<Token> tokens;
  VirtualLoop loop;
  Source<int> source = detail::make_coroutine_source<int>("winding", [this](Emitter<int> out) { return body(out); },
                                                          {.loop = loop, .winds_down = true});
};

TEST_F(SourceThatWindsDown, SleepsUntilItsLastTokenIsReleased) {
  const int before = looks;
  loop.advance(9s);
  EXPECT_EQ(looks, before);
  tokens.front().mark_not_done();
  tokens.clear();
  loop.advance(0s);
  EXPECT_EQ(ends, 1);
  EXPECT_EQ(not_done, 1);
}

TEST_F(SourceThatWindsDown, GivesUpWhenNoTokenWasReleasedForTheLongestWait) {
  loop.advance(9s);
  tokens.pop_back();
  loop.advance(9999ms);
  EXPECT_EQ(ends, 0);
  loop.advance(1ms);
  EXPECT_EQ(ends, 1);
}

TEST_F(SourceThatWindsDown, EndsAtOnceForADrain) {
  const TimePoint before = loop.now();
  source.drain();
  EXPECT_EQ(ends, 1);
  EXPECT_EQ(loop.now(), before);
}

TEST_F(SourceThatWindsDown, MakesACloseWaitAtMostForTheLongestWait) {
  const TimePoint before = loop.now();
  source.close();
  EXPECT_EQ(ends, 1);
  EXPECT_EQ(loop.now() - before, 10s);
}

TEST_F(SourceThatWindsDown, EndsAtOnceForAStart) {
  source.start();
  loop.advance(0s);
  EXPECT_EQ(ends, 1);
  source.close();
}

TEST(SilenceOfATail, BeginsWhenItHasReadItsBacklog) {
  const TempFolder folder;
  folder.write("log", std::string(300'000, 'x') + "\nlast\n");
  VirtualLoop loop;
  const auto log = from_textfile(folder / "log", {.tail = true, .loop = loop});
  const auto& control = dynamic_cast<detail::SourceControl&>(*log.pin());
  int lines = 0;
  log.sink([&](const std::string& /*line*/) { ++lines; });
  log.start();
  int turns = 0;
  LoopRef(loop).get()->run_until([&] { return ++turns, control.has_nothing_to_give(); });
  EXPECT_GT(turns, 4);
  EXPECT_EQ(lines, 2);
  log.close();
}

}  // namespace
}  // namespace penstock
