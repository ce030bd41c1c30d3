// Tests keyed_process().
#include "penstock/key_states.hpp"
#include "tests/runtime/event_time/time_case.hpp"

namespace penstock::testing {
namespace {

struct KeyedProcess : TimeCase {
  using Context = KeyContext<std::string, std::string>;

  // Emits an alert with the number of events when a key has been silent for 5 s.
  auto alerts(const KeyedProcessOptions& options = {}) {
    auto results = with_time(source, 2).keyed_process<std::string>(
        &Event::key, 0,
        [](int& count, const Event& event, Context& context) {
          context.cancel_timers();
          context.wake_at(context.time() + 5s * event.value);
          ++count;
        },
        [](int& count, Context& context) {
          context.emit(context.key() + " " + std::to_string(count) + " at " + seconds_of(context.time()) +
                       (context.has_ended() ? " end" : ""));
          context.forget();
        },
        options);
    results.sink([this](const std::string& alert) { lines.push_back(alert); });
    results.late().sink([this](const Event&) { lines.emplace_back("late"); });
    return results;
  }
};

TEST_F(KeyedProcess, GetsElementsAndTimersInTheOrderOfTheirTimes) {
  alerts();
  EXPECT_THAT(after({{2}, {1}, {8, "b"}}), IsEmpty());
  EXPECT_THAT(after({{9, "b"}, {6}}), ElementsAre("a 2 at 7", "late"));
  EXPECT_THAT(after({{100, "b"}}), ElementsAre("b 2 at 14"));
  EXPECT_THAT(after_end(), ElementsAre("b 1 at 105 end"));
}

// A ride is long if it has no end within 10 s of its start. The value 1 is a start.
TEST_F(KeyedProcess, FindsLongRidesWhoseStartsOrEndsAreLate) {
  const auto results = with_time(source, 1).keyed_process<std::string>(
      &Event::key, 0,
      [](int& late, const Event& event, Context& context) {
        late = context.is_late() ? 1 : 0;
        if (event.value == 1) {
          context.wake_at(context.time() + 10s);
        } else {
          context.forget();
        }
      },
      [](int& late, Context& context) { context.emit(context.key() + (late == 1 ? " late" : "")); },
      {.process_late = true});
  results.sink([this](const std::string& alert) { lines.push_back(alert); });
  EXPECT_THAT(after({{1, "short", 1}, {8, "endless", 1}, {3, "short", 0}}), IsEmpty());
  EXPECT_THAT(after({{30, "long", 0}}), ElementsAre("endless"));
  EXPECT_THAT(after({{2, "long", 1}}), ElementsAre("long late"));
  EXPECT_THAT(after_end(), IsEmpty());
  EXPECT_THAT((states_of<std::string, int>(results).keys()), ElementsAre("endless"));
}

TEST_F(KeyedProcess, RefusesExpiryByTheClock) { EXPECT_THROW(alerts({.expire_after = 1s}), Error); }

TEST_F(KeyedProcess, SendsFailedElementsToThePolicy) {
  const Stream<Failure> errors;
  errors.sink([this](const Failure& failure) {
    lines.push_back(std::any_cast<Event>(failure.element).key + " " + failure.message());
  });
  auto results = alerts({.max_keys = 2}).on_error(ErrorPolicy::dead_letter(errors));
  EXPECT_THAT(after({{0}, {0, "b", 0}, {0, "c"}, {3}}),
              ElementsAre(HasSubstr("b wake_at(): the time 1970-01-01T00:00:00Z must be after"),
                          HasSubstr("c 'keyed_process' already has 2 keys")));
  EXPECT_THAT(error_of([&] { results.on_error(ErrorPolicy::retry(1)); }), HasSubstr("cannot retry"));
}

TEST_F(KeyedProcess, ThrowsNodeIsFullAtItsLimit) {
  const auto results = alerts({.max_keys = 1});
  source.emit({0, "a"});
  source.emit({0, "b"});
  EXPECT_THROW(source.close(), NodeIsFull);
}

TEST_F(KeyedProcess, SendsNodeIsFullToItsDeadLetters) {
  const Stream<Failure> errors;
  std::exception_ptr error;
  errors.sink([&error](const Failure& failure) { error = failure.error; });
  const auto results = alerts({.max_keys = 1}).on_error(ErrorPolicy::dead_letter(errors));
  after({{0, "a"}, {0, "b"}, {3, "a"}});
  ASSERT_TRUE(error);
  EXPECT_THROW(std::rethrow_exception(error), NodeIsFull);
}

TEST_F(KeyedProcess, EndsAlthoughEachTimerSetsAnother) {
  const auto tick = [](int&, Context& context) {
    context.emit(seconds_of(context.time()));
    context.wake_at(context.time() + 10s);
  };
  const auto ticks =
      with_time(source)
          .keyed_process<std::string>(
              &Event::key, 0, [](int&, const Event&, Context& context) { context.wake_at(context.time() + 10s); }, tick)
          .sink_to_vector();
  after({{0}, {20}});
  source.close();
  EXPECT_THAT(ticks.values(), ElementsAre("10", "20", "30"));
}

}  // namespace
}  // namespace penstock::testing
