// A restart continues the same job, or refuses and says why.
#include <cctype>

#include "tests/runtime/persist/steps.hpp"

namespace penstock::persist_tests {
namespace {

using ::testing::HasSubstr;

struct Settings : PersistCase {
  using Program = std::function<void(const Events&)>;

  // Runs the program with a few elements. Returns the refusal.
  static std::string after_run(const Program& program, const PersistOptions& options = {}) {
    VirtualLoop loop;
    const Events in(loop);
    program(in);
    return refusal_of([&] {
      const Persistence state = in.persist("state.db", options);
      for (const std::int64_t value : {1, 2, 3}) in.emit({value, value});
      state.save();
    });
  }
  static std::string after_change(const Program& first, const Program& second, const PersistOptions& options = {}) {
    std::filesystem::remove("state.db");
    EXPECT_EQ(after_run(first), "nothing was refused");
    return after_run(second, options);
  }
};

TEST_F(Settings, ThatGiveAStateItsMeaningMustNotChange) {
  const auto minimum = [](const Events& in) { with_times(in).tumbling(1s).min(&Event::value).named("it"); };
  const auto maximum = [](const Events& in) { with_times(in).tumbling(1s).max(&Event::value).named("it"); };
  EXPECT_THAT(after_change(minimum, maximum), HasSubstr("has aggregate = max, but the file has aggregate = min"));
  EXPECT_THAT(after_change([](const Events& in) { in.window(3).min(&Event::value).named("it"); },
                           [](const Events& in) { in.window(3).max(&Event::value).named("it"); }),
              HasSubstr("aggregate = max"));

  const auto differs = [](void (*program)(const Events&, Duration)) {
    return after_change([&](const Events& in) { program(in, 1s); }, [&](const Events& in) { program(in, 2s); });
  };
  EXPECT_THAT(differs([](const Events& in, Duration time) { in.window(time).count().named("it"); }),
              HasSubstr("interval in ns"));
  EXPECT_THAT(differs([](const Events& in, Duration time) {
                with_times(in).tumbling(1s, {.allowed_lateness = time}).min(&Event::value).named("it");
              }),
              HasSubstr("allowed_lateness"));
  EXPECT_THAT(differs([](const Events& in, Duration time) {
                with_times(in).as_of(with_times(in), time).by(key_of, key_of).named("it");
              }),
              HasSubstr("tolerance"));
  EXPECT_THAT(differs([](const Events& in, Duration time) {
                with_times(in).interval_join(with_times(in), -time, 0s).by(key_of, key_of).named("it");
              }),
              HasSubstr("lower bound"));
}

TEST_F(Settings, OfABatchMustLeaveRoomForItsSavedElements) {
  EXPECT_THAT(after_change([](const Events& in) { in.partition(5).named("it"); },
                           [](const Events& in) { in.partition(2).named("it"); }),
              HasSubstr("an incomplete vector of 3 elements, but n is now 2"));
}

TEST_F(Settings, ForgettingAllNamedNodesReallyStartsAgain) {
  const auto counts = [](Duration size, const PersistOptions& options) {
    const auto in = from_iterable(std::vector<Event>{{0}, {1000}, {2000}, {3000}}).named("in");
    const auto out = with_times(in)
                         .tumbling(size)
                         .count()
                         .named("counts")
                         .map([](const auto& window) { return window.value; })
                         .sink_to_vector();
    in.persist("state.db", options);
    EXPECT_EQ(run(in), 0);
    return out.values();
  };
  counts(1s, {});
  EXPECT_EQ(counts(2s, {.forget = {"in", "counts"}}), (std::vector<std::size_t>{2, 2}));
}

class Limited : public Operator<Limited, Event, Nothing> {
 public:
  Limited(const NodeContext& context, int limit) : Operator(context, "limited"), limit_(limit) {}
  void receive(const Event& /*event*/, Delivery& /*delivery*/) { ++count_; }
  void saves(SavedState& saved) override {
    if (limit_ != 0) saved.added_setting("limit", limit_);
    saved.keep(count_);
  }

 private:
  const int limit_;
  int count_ = 0;
};

TEST_F(Settings, ThatAFileLacksAreAcceptedOnce) {
  const auto limited = [](int limit) {
    return [limit](const Events& in) { in.attach_sink<Limited>(limit).named("it"); };
  };
  EXPECT_EQ(after_change(limited(0), limited(5)), "nothing was refused");
  EXPECT_THAT(after_run(limited(6)), HasSubstr("has limit = 6, but the file has limit = 5"));
}

TEST_F(Settings, AnUpgradeMayMergeKeysOnlyWhereNothingIsLost) {
  const auto merged = [](void (*program)(const Events&, const char*)) {
    return after_change(
        [&](const Events& in) { program(in, "old"); }, [&](const Events& in) { program(in, "new"); },
        {.upgrades = {upgrade<std::int64_t>("old", "new", [](std::int64_t) { return std::int64_t{0}; })}});
  };
  const auto is_refused = HasSubstr("gives two of its states the same key");
  EXPECT_THAT(
      merged([](const Events& in, const char* name) { in.keyed_accumulate(key_of, Mix(mixed), Event()).named(name); }),
      is_refused);
  EXPECT_THAT(merged([](const Events& in, const char* name) {
                in.keyed_accumulate(key_of, Mix(mixed), Event(), with_state).named(name);
              }),
              is_refused);
  EXPECT_THAT(
      merged([](const Events& in, const char* name) { with_times(in).session(1s).by(key_of).count().named(name); }),
      is_refused);
  EXPECT_EQ(merged([](const Events& in, const char* name) { in.unique(key_of).named(name); }), "nothing was refused");
}

// Returns the elements of the window, after `value` was added to those of earlier runs.
template <class T>
std::vector<T> collected_with(T value, const std::string& name, const PersistOptions& options = {}) {
  const Stream<T> in;
  std::vector<T> all;
  in.event_time([](const T&) { return EventTime(); })
      .session(1s)
      .by([](const T&) { return 7L; })
      .collect()
      .named(name)
      .sink([&](const auto& window) { all = window.value; });
  in.persist("state.db", options);
  in.emit(std::move(value));
  in.close();
  return all;
}

TEST_F(Settings, AnUpgradeConvertsCollectedElements) {
  collected_with(1L, "euros");
  EXPECT_EQ(
      collected_with(5L, "cents", {.upgrades = {upgrade<long>("euros", "cents", [](long old) { return old * 100; })}}),
      (std::vector{100L, 5L}));
  EXPECT_EQ(collected_with(std::string("x"), "cents",
                           {.upgrades = {upgrade<long>("cents", [](long old) { return std::to_string(old); })}}),
            (std::vector<std::string>{"100", "5", "x"}));
}

template <class T>
struct History {
  std::string owner;
  std::optional<EventTime> since;
  std::vector<std::pair<bool, T>> values;
};

TEST_F(Settings, AnUpgradeConvertsValuesInsideAState) {
  const auto add = []<class T>(T value, const PersistOptions& options) {
    const Stream<T> in;
    History<T> last;
    in.accumulate([](History<T>& all, const T& one) { all.values.emplace_back(true, one); },
                  History<T>{"me", EventTime(3s), {}})
        .named("history")
        .sink([&](const History<T>& all) { last = all; });
    in.persist("state.db", options);
    in.emit(value);
    in.close();
    return last;
  };
  add(std::int32_t{2}, {});
  const History<double> all =
      add(0.5, {.upgrades = {upgrade<std::int32_t>("history", [](std::int32_t old) { return old * 1.5; })}});
  EXPECT_EQ(all.owner, "me");
  EXPECT_EQ(all.since, EventTime(3s));
  EXPECT_EQ(all.values, (std::vector<std::pair<bool, double>>{{true, 3.0}, {true, 0.5}}));
}

}  // namespace
}  // namespace penstock::persist_tests
