// Tests which offsets can be committed.
#include "runtime/connectors/kafka/offset_tracker.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <random>

#include "penstock/detail/graph/token_set.hpp"
#include "tests/support/matchers.hpp"

namespace penstock::kafka {
namespace {

using penstock::matchers::ElementsAre;
using testing::IsEmpty;

const PartitionKey kOnly{"t", 0};

MessageRun run_of(const std::vector<std::int64_t>& offsets, std::int32_t partition = 0) {
  MessageRun run({"t", partition});
  for (const std::int64_t offset : offsets) run.append({.offset = offset});
  return run;
}

struct Tracker : testing::Test {
  static constexpr std::size_t kLimit = 100;

  Tracker() {
    restart();
    tracker.assign(kOnly);
  }
  void restart() {
    tracker.restart(kLimit, [this] { ++wakes; });
  }
  // Emits a run of one message, which is done when the result is released.
  Token add(std::int64_t offset, std::int32_t partition = 0, std::uint64_t checksum = 0) {
    return tracker.add(run_of({offset}, partition), checksum)->emit(offset, offset);
  }
  std::size_t outstanding() { return kLimit - tracker.room_for(SIZE_MAX); }

  int wakes = 0;
  OffsetTracker tracker;
};

// A partition with the messages 0 to 2, of which the first is committed, and which a rebalance has taken away.
struct SuspendedTracker : Tracker {
  SuspendedTracker() {
    const auto run = tracker.add(run_of({0, 1, 2}), 0);
    for (const int offset : {0, 1, 2}) held.push_back(run->emit(offset, offset));
    held[0] = {};
    tracker.committed(tracker.take_commits().at(0));
    tracker.suspend(kOnly);
  }
  bool is_repeated(std::int64_t offset) { return tracker.is_repeated(kOnly, offset, 0); }

  std::vector<Token> held;
};

TEST_F(SuspendedTracker, SkipsTheMessagesThatItHasButCommitsThemOnlyWhenTheyAreDone) {
  EXPECT_EQ(outstanding(), 0U);
  tracker.assign(kOnly);
  EXPECT_TRUE(is_repeated(1));
  EXPECT_TRUE(is_repeated(2));
  EXPECT_FALSE(is_repeated(3));
  EXPECT_FALSE(tracker.take_rewind(kOnly));
  add(3);
  EXPECT_THAT(tracker.take_commits(), IsEmpty());
  held[1] = {};
  held[2] = {};
  EXPECT_THAT(tracker.take_commits(), ElementsAre(Commit{"t", 0, 4}));
  EXPECT_EQ(outstanding(), 0U);
}

TEST_F(SuspendedTracker, SkipsMessagesThatWereDoneTooLateForACommit) {
  held[1] = {};
  held[2] = {};
  EXPECT_THAT(tracker.take_all_commits(), IsEmpty());
  tracker.assign(kOnly);
  EXPECT_TRUE(is_repeated(1));
  EXPECT_THAT(tracker.take_commits(), ElementsAre(Commit{"t", 0, 3}));
}

TEST_F(SuspendedTracker, DoesNotUndoTheCommitOfAnotherMember) {
  tracker.assign(kOnly);
  held[1] = {};
  EXPECT_THAT(tracker.take_commits(), IsEmpty());
  EXPECT_FALSE(is_repeated(50));
  auto next = add(50);
  held[2] = {};
  EXPECT_THAT(tracker.take_commits(), IsEmpty());
  next = {};
  EXPECT_THAT(tracker.take_commits(), ElementsAre(Commit{"t", 0, 51}));
}

TEST_F(SuspendedTracker, SkipsNothingAfterAnOutage) {
  std::exchange(held[2], {}).mark_not_done();
  tracker.assign(kOnly);
  EXPECT_TRUE(tracker.take_rewind(kOnly));
  EXPECT_FALSE(is_repeated(1));
  EXPECT_FALSE(tracker.take_rewind(kOnly));
}

TEST_F(SuspendedTracker, SkipsNothingIfTheOffsetsOfTheGroupWereReset) {
  tracker.assign(kOnly);
  EXPECT_FALSE(is_repeated(0));
  EXPECT_TRUE(tracker.take_rewind(kOnly));
  EXPECT_FALSE(is_repeated(1));
}

TEST_F(Tracker, SkipsNothingInATopicThatWasCreatedAgain) {
  const Token held = add(0, 0, 70);
  tracker.suspend(kOnly);
  tracker.assign(kOnly);
  EXPECT_FALSE(tracker.is_repeated(kOnly, 0, 71));
}

TEST_F(Tracker, DoesNotSkipAMessageThatTheLastRunHasNotEmitted) {
  const auto run = tracker.add(run_of({0, 1}), 0);
  const Token held = run->emit(0, 0);
  restart();
  EXPECT_TRUE(run->is_revoked());
  tracker.assign(kOnly);
  EXPECT_TRUE(tracker.is_repeated(kOnly, 0, 0));
  EXPECT_FALSE(tracker.is_repeated(kOnly, 1, 0));
  EXPECT_EQ(outstanding(), 1U);
}

TEST_F(Tracker, HasNothingToCommitAtFirst) {
  auto first = add(0);
  EXPECT_THAT(tracker.take_commits(), IsEmpty());
  first = {};
  EXPECT_THAT(tracker.take_commits(), ElementsAre(Commit{"t", 0, 1}));
}

TEST_F(Tracker, CommitsElementsBeforeTheFirstUnfinishedOne) {
  auto a = add(0), b = add(1), c = add(2);
  c = {};
  EXPECT_THAT(tracker.take_commits(), IsEmpty());
  a = {};
  EXPECT_THAT(tracker.take_commits(), ElementsAre(Commit{"t", 0, 1}));
  b = {};
  EXPECT_THAT(tracker.take_commits(), ElementsAre(Commit{"t", 0, 3}));
}

TEST_F(Tracker, TakesGapsOfACompactedTopicAsDone) {
  auto a = add(7), b = add(1'000), c = add(1'001);
  b = {};
  EXPECT_THAT(tracker.take_commits(), IsEmpty());
  a = {};
  EXPECT_THAT(tracker.take_commits(), ElementsAre(Commit{"t", 0, 1'001}));
  c = {};
  EXPECT_THAT(tracker.take_commits(), ElementsAre(Commit{"t", 0, 1'002}));
}

TEST_F(Tracker, KeepsPartitionsApart) {
  tracker.assign({"t", 1});
  auto a = add(5), b = add(5, 1);
  b = {};
  EXPECT_THAT(tracker.take_commits(), ElementsAre(Commit{"t", 1, 6}));
  a = {};
  EXPECT_THAT(tracker.take_commits(), ElementsAre(Commit{"t", 0, 6}));
}

TEST_F(Tracker, ReturnsEachCommitOnceUnlessItFails) {
  add(0);
  const auto taken = tracker.take_commits();
  EXPECT_THAT(tracker.take_commits(), IsEmpty());
  tracker.not_committed(taken[0]);
  EXPECT_EQ(tracker.take_commits(), taken);
  tracker.committed(taken[0]);
  EXPECT_THAT(tracker.take_commits(), IsEmpty());
}

TEST_F(Tracker, AnOlderFailureDoesNotBringBackANewerCommit) {
  add(0);
  const auto older = tracker.take_commits();
  add(1);
  const auto newer = tracker.take_commits();
  tracker.not_committed(older[0]);
  EXPECT_THAT(tracker.take_commits(), IsEmpty());
  tracker.committed(newer[0]);
  EXPECT_THAT(tracker.take_all_commits(), IsEmpty());
}

TEST_F(Tracker, TheLastCommitIncludesCommitsInProgress) {
  add(0);
  const auto taken = tracker.take_commits();
  EXPECT_EQ(tracker.take_all_commits(), taken);
}

TEST_F(Tracker, ForgetsARevokedPartition) {
  auto a = add(0), b = add(1);
  a = {};
  tracker.revoke(kOnly);
  EXPECT_THAT(tracker.take_all_commits(), IsEmpty());
  EXPECT_EQ(outstanding(), 0u);
  EXPECT_FALSE(tracker.add(run_of({2}), 0));
  b = {};
  EXPECT_THAT(tracker.take_all_commits(), IsEmpty());
}

TEST_F(Tracker, DoesNotMistakeElementsOfAnEarlierAssignment) {
  auto late = add(0);
  tracker.revoke(kOnly);
  tracker.assign(kOnly);
  auto again = add(0);
  late = {};
  EXPECT_THAT(tracker.take_commits(), IsEmpty()) << "the message that was read again is still in flight";
  again = {};
  EXPECT_THAT(tracker.take_commits(), ElementsAre(Commit{"t", 0, 1}));
}

TEST_F(Tracker, HasRoomUpToItsLimit) {
  std::vector<Token> tokens;
  for (int offset = 0; offset < 100; ++offset) {
    EXPECT_EQ(tracker.room_for(1), 1u);
    tokens.push_back(add(offset));
  }
  EXPECT_EQ(tracker.room_for(1), 0u);
  tokens[1] = {};
  EXPECT_EQ(tracker.room_for(1), 0u) << "an earlier offset is missing";
  tokens[0] = {};
  EXPECT_EQ(wakes, 2);
  EXPECT_EQ(tracker.room_for(5), 2u);
  tracker.revoke(kOnly);
  EXPECT_EQ(outstanding(), 0u);
}

TEST_F(Tracker, ATokenWithSeveralCopiesCountsOnce) {
  auto a = add(0), copy = a, b = add(1);
  a = {};
  EXPECT_EQ(outstanding(), 2u);
  copy = {};
  EXPECT_EQ(outstanding(), 1u);
}

TEST_F(Tracker, CommitsAndNamesAMessageInTheMiddleOfARun) {
  const auto run = tracker.add(run_of({10, 12, 15, 16}), 0);
  run->emit(10, 12);
  EXPECT_THAT(tracker.take_commits(), ElementsAre(Commit{"t", 0, 13}));
  run->emit(15, 15).mark_not_done();
  run->emit(16, 16);
  EXPECT_EQ(wakes, 1);
  EXPECT_EQ(tracker.undelivered(), (Commit{"t", 0, 15}));
  EXPECT_THAT(tracker.take_commits(), IsEmpty());
}

TEST_F(Tracker, KeepsOnlyTheRunsWhoseTokensAWindowNeeds) {
  tracker.restart(SIZE_MAX, [] {});
  tracker.assign(kOnly);
  Token window;
  std::vector<std::weak_ptr<TrackedRun>> runs;
  for (std::int64_t offset = 0; offset < 10'000; ++offset) {
    const auto run = tracker.add(run_of({offset}), 0);
    detail::add_token(window, run->emit(offset, offset));
    runs.push_back(run);
  }
  EXPECT_LT(std::ranges::count_if(runs, [](const auto& run) { return !run.expired(); }), 20);
  EXPECT_THAT(tracker.take_commits(), IsEmpty());
  window = {};
  EXPECT_THAT(tracker.take_commits(), ElementsAre(Commit{"t", 0, 10'000}));
}

TEST_F(Tracker, CommitsSmallerOffsetsAfterATopicWasCreatedAgain) {
  add(50);
  for (const auto& commit : tracker.take_commits()) tracker.committed(commit);
  add(0);
  EXPECT_THAT(tracker.take_commits(), ElementsAre(Commit{"t", 0, 1}));
}

// Compares the tracker with a simple list of all messages of the assignment. Runs with gaps are emitted one by one or as the
// parts of blocks. Their tokens wait alone or in windows, which keep only the earliest one of each partition.
TEST(OffsetTracker, AgreesWithASimpleModelInAnyOrder) {
  struct Entry {
    std::int64_t offset;
    std::shared_ptr<TrackedRun> run;
    std::optional<std::size_t> holder = {};  // It is empty before the message is emitted.
  };
  constexpr std::size_t kLimit = 1000;
  for (unsigned seed = 0; seed < 200; ++seed) {
    std::mt19937 random(seed);
    OffsetTracker tracker;
    tracker.restart(kLimit, [] {});
    std::vector<std::vector<Entry>> model(3);
    std::vector<Token> holders(1);
    std::int64_t next = 0;
    const auto any_holder = [&] {
      const std::size_t index = holders.size() - 1 - random() % std::min<std::size_t>(holders.size(), 8);
      if (holders[index] && random() % 2 == 0) return index;
      holders.emplace_back();
      return holders.size() - 1;
    };
    for (int partition = 0; partition < 3; ++partition) tracker.assign({"t", partition});
    for (int step = 0; step < 500; ++step) {
      const auto partition = static_cast<int>(random() % 3);
      auto& entries = model[partition];
      const auto unemitted = std::ranges::find_if(entries, [](const Entry& entry) { return !entry.holder; });
      const auto choice = random() % 100;
      if (choice < 15) {
        std::vector<std::int64_t> offsets(1 + random() % 8);
        next += random() % 5 == 0 ? random() % 100 : 0;
        for (std::int64_t& offset : offsets) offset = next += 1 + (random() % 5 == 0 ? random() % 10 : 0);
        const auto run = tracker.add(run_of(offsets, partition), 0);
        for (const std::int64_t offset : offsets) entries.push_back({offset, run});
      } else if (choice < 50 && unemitted != entries.end()) {
        auto last = unemitted;
        while (last + 1 != entries.end() && last[1].run == last->run && random() % 2 == 0) ++last;
        const Token part = last->run->emit(unemitted->offset, last->offset);
        for (auto entry = unemitted; entry <= last; ++entry) {
          entry->holder = any_holder();
          detail::add_token(holders[*entry->holder], detail::later_token(part, entry->offset - unemitted->offset));
        }
      } else if (choice == 99) {
        tracker.assign({"t", partition});
        for (auto entry = unemitted; entry != entries.end(); ++entry) ASSERT_TRUE(entry->run->is_revoked());
        entries.clear();
      } else {
        const auto oldest = std::ranges::find_if(holders, [](const Token& token) { return bool(token); });
        (oldest != holders.end() && random() % 2 == 0 ? *oldest : holders[random() % holders.size()]) = {};
      }
      std::vector<Commit> expected;
      std::size_t outstanding = 0;
      for (int of = 0; of < 3; ++of) {
        const auto open = std::ranges::find_if(
            model[of], [&](const Entry& entry) { return !entry.holder || holders[*entry.holder]; });
        outstanding += static_cast<std::size_t>(model[of].end() - open);
        if (open != model[of].begin()) expected.push_back({"t", of, std::prev(open)->offset + 1});
      }
      ASSERT_THAT(tracker.take_all_commits(), testing::UnorderedElementsAreArray(expected)) << "seed " << seed;
      ASSERT_EQ(tracker.room_for(SIZE_MAX), kLimit - outstanding);
    }
  }
}

TEST_F(Tracker, SkipsOffsetsOnlyAfterElementsThatAreAllDone) {
  tracker.skip_to({"t", 0, 5});
  EXPECT_THAT(tracker.take_commits(), IsEmpty()) << "the position may belong to an earlier assignment";
  add(0);
  auto second = add(1);
  EXPECT_THAT(tracker.caught_up(), IsEmpty());
  tracker.skip_to({"t", 0, 5});
  EXPECT_THAT(tracker.take_commits(), ElementsAre(Commit{"t", 0, 1}));
  second = {};
  EXPECT_THAT(tracker.caught_up(), ElementsAre(Commit{"t", 0, 2}));
  tracker.skip_to({"t", 0, 5});
  EXPECT_THAT(tracker.take_commits(), ElementsAre(Commit{"t", 0, 5}));
}

}  // namespace
}  // namespace penstock::kafka
