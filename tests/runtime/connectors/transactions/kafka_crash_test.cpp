// Destroys graphs that write exactly once at random moments, in virtual time. They write to a model of Kafka, or to the
// broker that PENSTOCK_TEST_KAFKA names.
#include <random>

#include "penstock/formats.hpp"
#include "runtime/connectors/kafka/sink/exactly_once.hpp"
#include "runtime/connectors/kafka/sink_setup.hpp"
#include "tests/runtime/connectors/mock_kafka.hpp"
#include "tests/runtime/persist/sharded_job.hpp"
#include "tests/runtime/persist/support.hpp"
#include "tests/support/progress.hpp"

namespace penstock::testing {
namespace {

using Values = std::vector<std::string>;
constexpr std::size_t kLargestValue = 2000;

// One partition, as a reader with read_committed sees it.
struct ModelTopic {
  Values values;
  std::map<std::string, std::string> markers;
  std::map<std::string, int> epochs;
};

class ModelClient final : public kafka::Transactions {
 public:
  explicit ModelClient(ModelTopic& topic) : topic_(topic) {}

  void init(const std::string& name, IsCancelled /*is_cancelled*/) override {
    name_ = name;
    epoch_ = ++topic_.epochs[name];
  }
  std::string read_marker() override { return topic_.markers[name_]; }
  kafka::Rejection send(std::span<const detail::KafkaPayload> records, bool is_repeat) override {
    open_.clear();
    for (const auto& record : records) {
      if (record.value->size() > kLargestValue) {
        epoch_ = 0;  // the client is of no more use
        if (!is_repeat && records.size() > 1) return {.wants_smaller_batches = true};
        return {.records = {{open_.size(), std::make_exception_ptr(Error("too large"))}}};
      }
      open_.emplace_back(*record.value);
    }
    return {};
  }
  void commit(const std::string& marker) override {
    if (epoch_ != topic_.epochs[name_]) throw kafka::Fenced("old epoch");
    topic_.values.insert(topic_.values.end(), open_.begin(), open_.end());
    topic_.markers[name_] = marker;
  }
  void abandon() override { epoch_ = 0; }

 private:
  ModelTopic& topic_;
  std::string name_;
  int epoch_ = 0;
  Values open_;
};

// Calls `disturb` between the calls of a client. After a commit, an exception makes its outcome unknown.
class DisturbedClient final : public kafka::Transactions {
 public:
  using Disturb = std::function<void(std::string_view moment)>;
  DisturbedClient(std::unique_ptr<Transactions> client, Disturb disturb)
      : client_(std::move(client)), disturb_(std::move(disturb)) {}

  void init(const std::string& name, IsCancelled is_cancelled) override {
    disturb_("before init");
    client_->init(name, std::move(is_cancelled));
  }
  std::string read_marker() override { return client_->read_marker(); }
  kafka::Rejection send(std::span<const detail::KafkaPayload> records, bool is_repeat) override {
    return client_->send(records, is_repeat);
  }
  void commit(const std::string& marker) override {
    disturb_("before commit");
    client_->commit(marker);
    disturb_("after commit");
  }
  void abandon() override { client_->abandon(); }

 private:
  const std::unique_ptr<Transactions> client_;
  const Disturb disturb_;
};

// A topic, and a folder for state files.
class Site {
 public:
  Site() {
    if (!is_real()) return;
    real_.emplace();
    real_->create(topic_, 1, {{"max.message.bytes", std::to_string(kLargestValue)}});
  }
  static bool is_real() { return std::getenv("PENSTOCK_TEST_KAFKA") != nullptr; }

  std::unique_ptr<kafka::Transactions> client() {
    if (!real_) return std::make_unique<ModelClient>(model_);
    return kafka::make_transactions(std::make_shared<detail::KafkaSinkSetup>(
        detail::KafkaSinkSetup{topic_, {.brokers = real_->addresses(), .exactly_once = true}}));
  }

  // Writes `values` in a run that has this state file.
  Stream<std::string> program(
      VirtualLoop& loop, const Values& values, const std::string& state, const std::string& name = "",
      DisturbedClient::Disturb disturb = [](std::string_view) {}) {
    const Stream<std::string> in = from_iterable(values, {.loop = loop}).named("in");
    const auto sink = std::make_shared<kafka::ExactlyOnceSink<std::string>>(
        std::make_unique<DisturbedClient>(client(), std::move(disturb)), name);
    in.rate_limit(10ms)
        .named("pace")
        .pipe(transactional(sink, {.max_rows = 16, .reconnect = {.first_pause = 5ms, .longest_pause = 20ms}}))
        .named("out")
        .on_error(dead_letter_file(state + ".bad"));
    in.persist(state, {.every = 35ms});
    return in;
  }

  int finish(
      const Values& values, const std::string& state, const std::string& name = "",
      DisturbedClient::Disturb disturb = [](std::string_view) {}) {
    VirtualLoop loop;
    return run(program(loop, values, state, name, std::move(disturb)));
  }

  // A last record shows whether a broker has more values than expected.
  void expect(Values expected) {
    Values found = model_.values;
    if (real_) {
      real_->fill(topic_, 0, 1, -1);
      expected.emplace_back("-1");
      for (const KafkaMessage& message : real_->read(topic_, 0, expected.size())) found.push_back(message.value);
    }
    EXPECT_EQ(found, expected);
  }

  persist_tests::LoggedProblems logged;

 private:
  const persist_tests::InFolder folder_;
  const std::string topic_ = "t" + std::to_string(std::random_device()());
  ModelTopic model_;
  std::optional<MockKafka> real_;
};

TEST(KafkaCrashes, EachElementIsInTheTopicOrInTheDeadLettersOnce) {
  const std::uint64_t seeds = persist_tests::from_environment("PENSTOCK_CRASH_SEEDS", Site::is_real() ? 3 : 60);
  int unknown_commits = 0;
  for (std::uint64_t seed = 0; seed < seeds && !HasFailure(); ++seed) {
    report_seed(seed);
    SCOPED_TRACE("seed " + std::to_string(seed));
    std::mt19937_64 random(seed);
    Values all;
    Values good;
    for (int i = 0; i < 60; ++i) {
      const bool is_large = random() % 15 == 0;
      all.push_back(std::to_string(i) + std::string(is_large ? 2 * kLargestValue : 0, 'x'));
      if (!is_large) good.push_back(all.back());
    }
    const auto disturb = [&](std::string_view moment) {
      if (random() % 5 != 0) return;
      unknown_commits += moment == "after commit" ? 1 : 0;
      throw Unavailable("an outage");
    };
    Site site;
    for (int crash = 0; crash < 5; ++crash) {
      VirtualLoop loop;
      const auto in = site.program(loop, all, "state", "", disturb);
      in.start();
      loop.advance(std::chrono::microseconds(random() % 150'000));
    }
    EXPECT_EQ(site.finish(all, "state", "", disturb), 0) << site.logged.text;
    site.expect(good);
    EXPECT_EQ(static_cast<std::size_t>(std::ranges::count(persist_tests::content_of("state.bad"), '\n')),
              all.size() - good.size());
  }
  EXPECT_GT(unknown_commits, 0);
}

TEST(KafkaCrashes, ProgramsWithoutANameShareATopic) {
  Site site;
  EXPECT_EQ(site.finish({"a"}, "first"), 0);
  EXPECT_EQ(site.finish({"b"}, "second"), 0);
  site.expect({"a", "b"});
}

TEST(KafkaCrashes, ANameBelongsToOneStateFile) {
  Site site;
  EXPECT_EQ(site.finish({"a"}, "first", "name"), 0);
  EXPECT_EQ(site.finish({"b"}, "second", "name"), 1);
  EXPECT_THAT(site.logged.text, ::testing::HasSubstr("another state file"));
  site.expect({"a"});
}

TEST(KafkaCrashes, AFencedSinkTakesItsNameBackButEndsADuel) {
  Site site;
  int fences = 1000;
  const auto fence = [&](std::string_view moment) {
    if (moment == "before commit" && fences-- > 0) site.client()->init("name", [] { return false; });
  };
  EXPECT_EQ(site.finish({"a"}, "state", "name", fence), 1);
  EXPECT_THAT(site.logged.text, ::testing::HasSubstr("5 times in a row"));
  fences = 4;
  EXPECT_EQ(site.finish({"a"}, "state", "name", fence), 0);
  site.expect({"a"});
}

// With a given name, new shards find the markers of former ones. Every third commit loses its answer.
TEST(KafkaCrashes, EachRowArrivesOnceWhileTheNumberOfShardsChanges) {
  const persist_tests::LoggedProblems logged;
  for (const char* const name : {"", "name"}) {
    ModelTopic topic;
    Values expected;
    int commits = 0;
    const auto disturb = [&commits](std::string_view moment) {
      if (moment == "after commit" && ++commits % 3 == 0) throw Unavailable("no answer");
    };
    persist_tests::ParcelInput input{.entries = {}, .is_finite = false};
    persist_tests::ShardedJob job(2, [&](persist_tests::ShardCopy& copy) {
      const auto sink = std::make_shared<kafka::ExactlyOnceSink<std::string>>(
          std::make_unique<DisturbedClient>(std::make_unique<ModelClient>(topic), disturb), name);
      copy.read(input).map(persist_tests::text_of_parcel).pipe(transactional(sink)).named("out");
    });
    for (const std::size_t next : {3U, 1U, 3U, 2U}) {
      for (std::size_t partition = 0; partition < 6; ++partition) {
        input.entries.push_back({partition, persist_tests::parcel_at(0, std::ssize(expected))});
        expected.push_back(persist_tests::text_of_parcel(input.entries.back().parcel));
      }
      job.start_all();
      job.start_all();  // a restart must accept the former marker too
      job.advance(50ms);
      job.server.reshard("", {"job", next});
      for (int round = 0; !job.replace_shards(); ++round) {
        ASSERT_LT(round, 400) << job.server.judge(next).delay << logged.text;
        job.advance(25ms);
      }
      EXPECT_THAT(topic.values, ::testing::UnorderedElementsAreArray(expected));
    }
  }
}

}  // namespace
}  // namespace penstock::testing
