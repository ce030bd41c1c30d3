// The states and graphs that exchange() refuses, or of which it warns.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/runtime/persist/exchange_case.hpp"
#include "tests/support/matchers.hpp"

namespace penstock::persist_tests {
namespace {

using ::testing::HasSubstr;

TEST_F(ExchangeMail, AShardThatIsPutBackOrResetAloneIsRefused) {
  add(0, 0, 500, 8);
  job.start_all();
  job.advance(150ms);
  const MemoryServer::State backup = job.server.states[0];
  ASSERT_TRUE(job.advance(5s));
  EXPECT_THAT(afresh([this] { return refusal(windows); }), HasSubstr("one shard cannot drop the state of 'by_key'"));
  job.server.states[0] = backup;
  EXPECT_THAT(refusal(windows), HasSubstr("cannot be put back"));
  job.server.states[0] = {};
  EXPECT_THAT(refusal(windows), HasSubstr("cannot be put back"));
}

TEST_F(ExchangeMail, DamagedOrMissingMailStopsTheShard) {
  add(0, 0, 300, 8);
  job.start(0);
  job.advance(1s);
  auto& letters = job.server.mail[{"by_key", 0, 1}];
  for (const bool is_missing : {false, true}) {
    if (is_missing) {
      letters.clear();
    } else {
      ++letters.begin()->second[0];
    }
    job.start(1);
    job.advance(1s);
    EXPECT_TRUE(job.copies[1]->has_ended());
    EXPECT_THAT(job.copies[1]->errors, HasSubstr("is missing or damaged"));
  }
}

TEST_F(ExchangeMail, ANewShardWithAnotherProgramLeavesTheMailAlone) {
  add(0, 0, 100, 5);
  job.start(0);
  job.advance(1s);
  const auto letters = job.server.mail[{"by_key", 0, 1}];
  use([](const Parcels& in) { return sums_by_key(elements(in).tumbling(100ms)); });
  job.start(1);
  job.advance(1s);
  EXPECT_THAT(job.copies[1]->errors, HasSubstr("has sent shuffle data that 'by_key' cannot read"));
  EXPECT_EQ((job.server.mail[{"by_key", 0, 1}]), letters);
}

TEST_F(ExchangeMail, ATableThatEachShardReadsIsNotSent) {
  add(0, 0, 8, 8);
  job.program = [this](ShardCopy& copy) {
    const Parcels left = exchanged_parcels(copy.read(input));
    const auto pairs = left.look_up(exchanged_parcels(copy.read(input), "table")).by(&Parcel::key, &Parcel::key);
    copy.write(pairs.named("rows").map([](const auto& both) { return std::get<1>(both).value(); }));
  };
  job.start_all();
  EXPECT_TRUE(job.advance(2s));
  EXPECT_EQ(job.rows().size(), 8U);
  EXPECT_FALSE(job.server.states[0].positions.contains("table"));
}

TEST_F(ExchangeMail, GraphsThatWouldGiveWrongResultsAreRefused) {
  EXPECT_THAT(refusal([](const Parcels& in) { return in.exchange(&Parcel::key); }), HasSubstr("Add .named("));
  EXPECT_THAT(refusal([](const Parcels& in) { return elements(exchanged_parcels(in, "first")); }),
              HasSubstr("Move it before exchange()"));
  EXPECT_THAT(refusal([](const Parcels& in) { return exchanged_parcels(elements(in)); }), HasSubstr("several nodes"));
  EXPECT_THAT(refusal([](const Parcels& in) { return elements(in).slice(0, 3).named("few"); }),
              HasSubstr("other shards still need"));
  EXPECT_THAT(refusal([](const Parcels& in) {
                elements(in).interval_join(timed_parcels(in), 0ms, 1ms).by(&Parcel::key, &Parcel::key).named("join");
                return in;
              }),
              HasSubstr("on each input"));
  EXPECT_THAT(refusal([](const Parcels& in) {
                const Parcels back;
                exchanged_parcels(in.union_with(back).named("all")).connect(back);
                return in;
              }),
              HasSubstr("is in a cycle"));
  job.options.shards = 65;
  EXPECT_THAT(refusal(windows), HasSubstr("at most 64 shards"));
}

TEST_F(ExchangeMail, WarnsOfAnUndividedInputAndOfKeysThatWereSavedWithoutIt) {
  job.options.undivided = {"input 0"};
  use([](const Parcels& in) { return sums_by_key(timed_parcels(in).tumbling(100ms)); });
  job.start(0);
  use(windows);
  job.start(0);
  EXPECT_THAT(log.text, HasSubstr("'by_key' gets an undivided input"));
  EXPECT_THAT(log.text, HasSubstr("'by_key' is new"));
}

}  // namespace
}  // namespace penstock::persist_tests
