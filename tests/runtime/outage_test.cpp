// Elements that fail without being at fault: no policy drops them, and their tokens are not done.
#include <map>

#include "tests/runtime/stream_support.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests

// 2 meets an outage, and 3 is a bad element.
int write_number(int x) {
  if (x == 2) throw Unavailable("the database is down");
  if (x == 3) throw Error("3 is not allowed");
  return x;
}

struct Outage : ::testing::Test {
  using Results = std::map<int, bool>;
  Token token(int x) {
    return Token::with_result([this, x](bool is_done) { done[x] = is_done; });
  }

  Results done;
  VirtualLoop loop;
  Stream<int> source{loop};
};

TEST_F(Outage, IsRaisedInsteadOfSkipped) {
  auto out = source.map(write_number).on_error(ErrorPolicy::skip()).sink_to_vector();
  source.emit(1, token(1));
  EXPECT_THROW(source.emit(2, token(2)), Unavailable);
  source.emit(3, token(3));
  source.emit(4, token(4));
  EXPECT_THAT(out.values(), ElementsAre(1, 4));
  EXPECT_EQ(done, (Results{{1, true}, {2, false}, {3, true}, {4, true}}));
}

TEST_F(Outage, IsNoDeadLetter) {
  Stream<Failure> errors;
  auto dead = errors.map([](const Failure& failure) { return std::any_cast<int>(failure.element); }).sink_to_vector();
  source.buffer(5).map(write_number).on_error(ErrorPolicy::dead_letter(errors));
  for (int x = 1; x <= 3; ++x) source.emit(x, token(x));
  EXPECT_THROW(source.drain(), Unavailable);
  EXPECT_THAT(dead.values(), ElementsAre(3));
  EXPECT_EQ(done, (Results{{1, true}, {2, false}, {3, true}}));
}

TEST_F(Outage, OfTheDeadLetterStreamLeavesTheElementNotDone) {
  Stream<Failure> errors(loop);
  errors.buffer(5).sink([](const Failure&) { throw Unavailable("the disk is full"); });
  source.map(write_number).on_error(ErrorPolicy::dead_letter(errors));
  source.emit(3, token(3));
  EXPECT_THROW(source.drain(), Unavailable);
  EXPECT_EQ(done, (Results{{3, false}}));
}

TEST_F(Outage, ThatARetryOutlastsLeavesTheElementDone) {
  int attempts = 0;
  source.sink([&](int) { write_number(++attempts < 3 ? 2 : 1); }).on_error(ErrorPolicy::retry(5, 1s));
  source.emit(1, token(1));
  EXPECT_EQ(attempts, 3);
  EXPECT_EQ(done, (Results{{1, true}}));
}

TEST_F(Outage, AppliesToAllElementsOfAWindow) {
  source.partition(2).partition(2).sink([](const auto& windows) { write_number(windows[0][0]); });
  for (int x : {1, 10, 11, 12, 2, 20, 21}) source.emit(x, token(x));
  EXPECT_THROW(source.emit(22, token(22)), Unavailable);
  EXPECT_EQ(
      done,
      (Results{{1, true}, {10, true}, {11, true}, {12, true}, {2, false}, {20, false}, {21, false}, {22, false}}));
}

TEST_F(Outage, OfAnyItemAppliesToTheFlattenedElement) {
  source.map([](int x) { return std::vector{x, 1}; }).flatten().buffer(5).map(write_number);
  source.emit(2, token(2));
  EXPECT_THROW(source.drain(), Unavailable);
  EXPECT_EQ(done, (Results{{2, false}}));
}

TEST_F(Outage, OfOneBranchIsEnough) {
  source.map(write_number);
  source.sink([](int) {});
  EXPECT_THROW(source.emit(2, token(2)), Unavailable);
  EXPECT_EQ(done, (Results{{2, false}}));
}

TEST_F(Outage, AnElementWhosePartnerNeverComesIsNotDone) {
  Stream<int> other;
  source.zip(other).sink([](const auto&) {});
  source.emit(1, token(1));
  source.emit(2, token(2));
  other.emit(10);
  other.close();
  EXPECT_EQ(done, (Results{{1, true}, {2, false}}));
}

TEST_F(Outage, OfAFileLeavesItsBufferedLinesNotDone) {
  {
    Stream<int> lines;
    lines.sink_to_textfile("/dev/full", {.buffer_bytes = 100});
    lines.emit(1, token(1));
    ::testing::internal::CaptureStderr();
  }
  EXPECT_THAT(::testing::internal::GetCapturedStderr(), ::testing::HasSubstr("cannot write the last lines"));
  EXPECT_EQ(done, (Results{{1, false}}));
}

}  // namespace
}  // namespace penstock
