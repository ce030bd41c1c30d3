// The end of a stream passes a cycle, and no element stays behind without a message.
#include <any>
#include <string>
#include <vector>

#include "examples/run_lengths.hpp"
#include "tests/runtime/stream_support.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests
using ::testing::HasSubstr;

class EndOfCycle : public ::testing::Test {
 protected:
  EndOfCycle() {
    set_log_handler([this](LogLevel, std::string_view text) { logged += text; });
  }
  ~EndOfCycle() override { set_log_handler({}); }

  // Each number comes back smaller, through `middle`, until it is 0.
  template <class Middle>
  static Stream<int> counted_down(const Stream<int>& in, Middle middle) {
    const Stream<int> back;
    const Stream<int> all = in.union_with(back);
    all.filter([](int x) { return x > 0; }).pipe(middle).map([](int x) { return x - 1; }).connect(back);
    return all;
  }
  static int unless_negative(int x) { return x < 0 ? throw Error("negative") : x; }
  static int repaired(const Failure& failure) { return -std::any_cast<int>(failure.element); }
  template <class Call>
  static std::string error_of(Call call) {
    try {
      call();
    } catch (const Error& error) {
      return error.what();
    }
    return "no error";
  }

  std::string logged;
  VirtualLoop loop;
};

TEST_F(EndOfCycle, FlushesTheBatchAfterDeadLettersThatComeBack) {
  const auto in = from_iterable(std::vector{1, -2, 3, -4});
  const Stream<int> all;
  const Stream<Failure> errors;
  in.connect(all);
  const auto out = all.map(unless_negative).on_error(ErrorPolicy::dead_letter(errors)).partition(3).sink_to_vector();
  errors.map(repaired).connect(all);
  EXPECT_EQ(run(in), 0);
  EXPECT_THAT(out.values(), ElementsAre(ElementsAre(1, 2, 3), ElementsAre(4)));
}

TEST_F(EndOfCycle, WaitsForTheElementsThatStillGoRound) {
  const Stream<int> in(loop);
  const auto out = counted_down(in, [](const Stream<int>& s) { return s.delay(1s); }).collect().sink_to_vector();
  in.emit(3);
  in.close();
  EXPECT_THAT(out.values(), ElementsAre(ElementsAre(3, 2, 1, 0)));
  EXPECT_EQ(loop.elapsed(), 3s);
}

TEST_F(EndOfCycle, OfAStreamThatIsClosedItselfWaitsToo) {
  const Stream<int> source(loop);
  const auto out = source.collect().sink_to_vector();
  source.filter([](int x) { return x > 0; }).delay(1s).map([](int x) { return x - 1; }).connect(source);
  source.emit(2);
  source.close();
  EXPECT_THAT(out.values(), ElementsAre(ElementsAre(2, 1, 0)));
}

TEST_F(EndOfCycle, FlushesTheNodesInsideItUntilNothingComesBack) {
  for (const Stream<int>& in : {Stream<int>(), Stream<int>(loop)}) {
    const auto middle = [](const Stream<int>& s) {
      return s.partition(10).flatten().pipe(example::run_lengths).map([](const example::Run<int>& run) {
        return run.value;
      });
    };
    const auto out = counted_down(in, middle).collect().sink_to_vector();
    in.emit(3);
    in.close();
    EXPECT_THAT(out.values(), ElementsAre(ElementsAre(3, 2, 1, 0)));
  }
}

TEST_F(EndOfCycle, DoesNotWaitForTheTimerOfAWindow) {
  const Stream<int> in(loop);
  const auto out =
      counted_down(in, [](const Stream<int>& s) { return s.timed_window(1h).flatten(); }).collect().sink_to_vector();
  in.emit(1);
  in.close();
  EXPECT_THAT(out.values(), ElementsAre(ElementsAre(1, 0)));
  EXPECT_EQ(loop.elapsed(), 0s);
}

TEST_F(EndOfCycle, WaitsForAllItsInputs) {
  const Stream<int> first;
  const Stream<int> second;
  const auto out =
      counted_down(first, [&](const Stream<int>& s) { return s.union_with(second); }).collect().sink_to_vector();
  first.emit(1);
  first.close();
  second.emit(6);
  EXPECT_THAT(out.values(), IsEmpty());
  second.close();
  EXPECT_THAT(out.values(), ElementsAre(ElementsAre(1, 0, 5, 4, 3, 2, 1, 0)));
}

TEST_F(EndOfCycle, PassesAJoinWhoseOtherInputComesBack) {
  const Stream<int> in;
  const Stream<int> back;
  const auto sums = in.combine_latest(back, {.emit_on = {0}}).starmap([](int x, int before) { return x + before; });
  sums.connect(back);
  const auto out = sums.collect().sink_to_vector();
  back.emit(100);
  in.emit(1);
  in.emit(2);
  in.close();
  EXPECT_THAT(out.values(), ElementsAre(ElementsAre(101, 103)));
}

TEST_F(EndOfCycle, NamesANodeThatNeverBecomesEmpty) {
  const Stream<int> source;
  source.partition(2).named("pairs").map([](const std::vector<int>& pair) { return pair[0]; }).connect(source);
  source.emit(1);
  EXPECT_THAT(error_of([&] { source.close(); }), HasSubstr("the cycle through 'pairs' cannot end"));
}

TEST_F(EndOfCycle, OfRunReachesDeadLetterStreams) {
  const auto in = from_iterable(std::vector{1, -2, 3});
  const Stream<Failure> errors;
  const auto good = in.map(unless_negative).on_error(ErrorPolicy::dead_letter(errors));
  const auto out = good.union_with(errors.map(repaired)).partition(10).sink_to_vector();
  EXPECT_EQ(run(in), 0);
  EXPECT_THAT(out.values(), ElementsAre(ElementsAre(1, 2, 3)));
}

using Unflushed = EndOfCycle;

TEST_F(Unflushed, ElementsFailRun) {
  {
    const auto in = from_iterable(std::vector{1, 2, 3});
    const Stream<int> forgotten;
    in.union_with(forgotten).partition(2).named("pairs").sink_to_vector();
    EXPECT_EQ(run(in), 1);
    EXPECT_THAT(std::exchange(logged, ""), HasSubstr("'pairs' still stores 1 of its elements"));
  }
  EXPECT_EQ(logged, "");
}

TEST_F(Unflushed, ElementsAreLoggedWhenAnEndedGraphIsDestroyed) {
  for (const bool closes : {false, true}) {
    {
      const Stream<int> in;
      const Stream<Failure> errors;
      in.map(unless_negative).on_error(ErrorPolicy::dead_letter(errors));
      errors.partition(5).named("letters");
      in.emit(-1);
      if (closes) in.close();
    }
    EXPECT_EQ(logged.find("'letters' still stores 1") != std::string::npos, closes) << logged;
  }
}

TEST_F(Unflushed, EachNodeThatLosesElementsWithoutCloseOrDrainIsLoggedOnce) {
  for (const bool closes : {true, false}) {
    {
      const Stream<int> in(loop);
      in.partition(1000).named("batch").sink_to_vector();
      in.collect().named("all").sink_to_vector();
      in.delay(1h).named("later").sink_to_vector();
      in.timed_window(1h).named("hour").sink_to_vector();
      in.debounce(1h).named("calm").sink_to_vector();
      in.emit(1);
      in.emit(2);
      if (closes) in.close();
      if (closes) in.drain();
    }
    EXPECT_EQ(logged.empty(), closes) << logged;
  }
  for (const std::string name : {"batch", "all"})
    EXPECT_THAT(logged, HasSubstr("'" + name + "' was destroyed with 2 of its elements or windows"));
  for (const std::string name : {"later", "hour"})
    EXPECT_THAT(logged, HasSubstr("'" + name + "' was destroyed with 2 of its elements in flight"));
  EXPECT_THAT(logged, HasSubstr("'calm' was destroyed with 1 of its elements in flight"));
  EXPECT_EQ(logged.find("'batch'"), logged.rfind("'batch'"));
}

TEST_F(Unflushed, ElementsThatNothingNeedsAreNotLogged) {
  {
    const Stream<int> in;
    in.partition(1000);
    in.partition(3).sink_to_vector();
    in.partition(2).slice(0, 1).sink_to_vector();
    const auto removed = in.partition(1000);
    removed.sink_to_vector();
    for (const int element : {1, 2, 3}) in.emit(element);
    removed.destroy();
  }
  error_of([] {
    const Stream<int> in;
    in.partition(2).sink_to_vector();
    in.emit(1);
    throw Error("the program fails");
  });
  EXPECT_EQ(logged, "");
}

TEST_F(Unflushed, ElementsThatZipLatestCannotPairAreLogged) {
  const Stream<int> in;
  const Stream<int> empty;
  in.zip_latest(empty).named("pairs");
  in.emit(1);
  empty.close();
  EXPECT_THAT(logged, HasSubstr("'pairs' drops the elements of its first input"));
}

class Hoarder : public Operator<Hoarder, int, int> {
 public:
  explicit Hoarder(const NodeContext& context) : Operator(context, "hoarder") {}
  void receive(int /*value*/, Delivery& /*delivery*/) { ++count_; }
  std::size_t unflushed_elements() const override { return count_; }

 private:
  std::size_t count_ = 0;
};

TEST_F(Unflushed, ElementsOfANodeThatPassesTheEndFailClose) {
  const Stream<int> in;
  in.attach<Hoarder>();
  in.emit(1);
  EXPECT_THAT(error_of([&] { in.close(); }), HasSubstr("'hoarder' still stores 1"));
}

}  // namespace
}  // namespace penstock
