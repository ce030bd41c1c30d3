// The first run of another build says that the saved results stay.
#include <cstdlib>

#include "penstock/event_time.hpp"
#include "runtime/persist/state_file.hpp"
#include "tests/runtime/persist/support.hpp"

namespace penstock::persist_tests {
namespace {

using ::testing::HasSubstr;

struct AnotherBuild : PersistCase {
  // Runs a job that adds the amount to its total, and returns that total.
  long add(long amount, const PersistOptions& options = {}) {
    problems.text.clear();
    long total = 0;
    const Stream<long> amounts;
    amounts.accumulate(std::plus<>(), 0L).named("total").sink([&](long sum) { total = sum; });
    amounts.persist("state.db", options);
    amounts.emit(amount);
    amounts.close();
    return total;
  }
  // The sample has the total 5. further_runs_test.cpp continues from a state that has no record of its build.
  void continue_from_sample() const {
    folder.remove("state.db");
    std::filesystem::copy_file(PERSIST_SAMPLES "/format_3_build.db", "state.db");
  }

  LoggedProblems problems;
};

TEST_F(AnotherBuild, IsNotReportedToTheBuildThatHasWrittenTheState) {
  EXPECT_EQ(add(5), 5);
  EXPECT_EQ(problems.text, "");
  if (const char* const to = std::getenv("PENSTOCK_WRITE_SAMPLE"))
    std::filesystem::copy_file("state.db", std::string(to) + "/format_3_build.db");
  EXPECT_EQ(add(1), 6);
  EXPECT_EQ(problems.text, "");
}

TEST_F(AnotherBuild, IsReportedOnceAndItsResultsStay) {
  continue_from_sample();
  EXPECT_EQ(add(1), 6);
  EXPECT_THAT(problems.text, HasSubstr("another build of the program has written this state"));
  EXPECT_THAT(problems.text, HasSubstr("The saved results of 'total' stay"));
  EXPECT_THAT(problems.text, HasSubstr("PENSTOCK_START_AFRESH=1"));
  EXPECT_EQ(add(1), 7);
  EXPECT_EQ(problems.text, "");
}

TEST_F(AnotherBuild, IsNotReportedIfItsResultsAreDropped) {
  continue_from_sample();
  EXPECT_EQ(add(1, {.forget = {"total"}}), 1);
  EXPECT_EQ(problems.text, "");
  continue_from_sample();
  EXPECT_EQ(afresh([&] { return add(1); }), 1);
  EXPECT_THAT(problems.text, ::testing::Not(HasSubstr("another build")));
}

TEST_F(AnotherBuild, DoesNotConcernAJobThatSavesOnlyPositions) {
  for (int run = 0; run < 2; ++run) {
    const auto lines = from_iterable(std::vector<std::string>{"a"}).named("in");
    lines.event_time([](const std::string& /*line*/) { return EventTime(); }).sink_to_textfile("out").named("out");
    lines.persist("state.db");
    EXPECT_EQ(penstock::run(lines), 0);
  }
  EXPECT_EQ(problems.text, "");
  const detail::StoredState stored = detail::StateFile("state.db").read();
  for (const detail::StoredNode& node : stored.nodes) EXPECT_FALSE(node.header.has_row_counts());
}

}  // namespace
}  // namespace penstock::persist_tests
