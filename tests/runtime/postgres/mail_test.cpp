// The mail of exchange() in a real server.
#include <gtest/gtest.h>

#include <array>
#include <future>

#include "tests/runtime/postgres/server.hpp"

namespace penstock::postgres_tests {
namespace {

struct MailInPostgres : PostgresCase {
  // Each file has each word once.
  static void add_files(int first, int end) {
    std::filesystem::create_directory("in");
    for (int file = first; file < end; ++file) {
      std::ofstream out("in/" + std::to_string(file));
      for (int word = 0; word < 50; ++word) out << word << std::string(5000, 'x') << '\n';
    }
  }

  // Runs one copy, which counts the words.
  std::future<int> copy(int shards, bool folds, const std::string& name = "words") const {
    return std::async(std::launch::async, [this, shards, folds, name] {
      LoopThread loop;
      const auto words = from_textfile("in", {.loop = loop}).named("in");
      const auto routed = words.exchange(std::identity()).named("by_word");
      const auto counts =
          folds ? routed.by(std::identity()).count() : Stream<std::string>(routed).by(std::identity()).count();
      counts.named("counts")
          .map([](const auto& total) {
            return Item{std::stol(total.key), std::to_string(total.value)};
          })
          .pipe(to_postgres(db, "counts", {.key = {"id"}}))
          .named("out");
      words.persist(db, {.every = 50ms, .name = name, .shards = shards, .takeover_after = 10min, .shared_files = true});
      return run(words);
    });
  }

  std::string counts() const { return sql("select name, count(*) from counts group by name"); }

  MailInPostgres() {
    sql("create table counts (id bigint primary key, name text)");
    add_files(0, 12);
  }
};

TEST_F(MailInPostgres, OnlySeveralShardsNeedFormat2) {
  EXPECT_EQ(copy(1, true, "alone").get(), 0);
  EXPECT_EQ(sql("select * from penstock_format"), "1");
  sql("truncate counts");
  std::array copies{copy(3, true), copy(3, true), copy(3, true)};
  for (auto& each : copies) EXPECT_EQ(each.get(), 0);
  EXPECT_EQ(counts(), "12,50");
  EXPECT_EQ(sql("select * from penstock_format"), "2");
  EXPECT_EQ(copy(1, true, "alone").get(), 0);
  EXPECT_THAT(log.text, Not(HasSubstr("has keys that")));
}

TEST_F(MailInPostgres, WaitsForItsShardThroughACrashOfTheServer) {
  auto first = copy(2, false);
  const std::string waiting = "select count(*) from penstock_mail where target = 1 and length(bytes) > 5000";
  EXPECT_TRUE(soon([&] { return !sql("select to_regclass('penstock_mail')").empty() && sql(waiting) != "0"; }));
  server().crash();
  server().start();
  EXPECT_EQ(copy(2, false).get(), 0);
  EXPECT_EQ(first.get(), 0) << log.text;
  EXPECT_EQ(counts(), "12,50");
  EXPECT_EQ(sql(waiting), "0");
}

TEST_F(MailInPostgres, AFurtherRunAddsToTheTotalsOfAllShards) {
  for (const int files : {12, 13}) {
    add_files(12, files);
    std::array copies{copy(2, true), copy(2, true)};
    for (auto& each : copies) EXPECT_EQ(each.get(), 0);
    EXPECT_EQ(counts(), std::to_string(files) + ",50");
  }
  sql("delete from penstock_states");
  EXPECT_EQ(sql("select count(*) from penstock_mail"), "0");
}

}  // namespace
}  // namespace penstock::postgres_tests
