// The status 0 means that the requested effects have happened, and that no result has changed after it was used.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <atomic>
#include <csignal>
#include <cstdlib>
#include <future>
#include <iostream>
#include <numeric>
#include <penstock/penstock.hpp>
#include <random>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "tests/client/becomes_true.hpp"

namespace penstock::ends_test {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::ExitedWithCode;
using testing::HasSubstr;
using testing::ThrowsMessage;

Client processes() { return Client::local({.workers = 1, .dashboard = false}); }
Client threads() { return Client::local({.mode = Client::Workers::kThreads, .workers = 1, .dashboard = false}); }

// The pause only lets a program that does not wait end first.
int late(int x) {
  std::this_thread::sleep_for(50ms);
  return x;
}
void say(int x) { std::cerr << "said " << late(x) << '\n'; }
void complain() { throw std::runtime_error("the disk is missing"); }
int refuse(int /*x*/) { throw std::runtime_error("no such number"); }
void run_until_stopped() {
  while (!this_task::stop_token().stop_requested()) std::this_thread::sleep_for(1ms);
}
int result_when_stopped(int x) {
  run_until_stopped();
  return x;
}

// EXPECT_EXIT() then runs its statement in a new process of this program.
struct ProgramEnd : testing::Test {
  ProgramEnd() { GTEST_FLAG_SET(death_test_style, "threadsafe"); }
};

template <class Body>
void returns_from_main(const Body& body) {
  body();
  std::exit(0);
}

TEST_F(ProgramEnd, WaitsForTasksThatReturnNothingAndForTheirInputs) {
  const auto submit = [](const Client& client) {
    client.map(say, std::vector{1, 2});
    client.submit(late, 3).then(late).then(say);
  };
  EXPECT_EXIT(returns_from_main([&] { submit(processes()); }), ExitedWithCode(0), "said 3");
  EXPECT_EXIT(
      {
        const Client client = processes();
        submit(client);
        std::exit(0);
      },
      ExitedWithCode(0), "said 3");
}

TEST_F(ProgramEnd, WaitsForTheTasksOfTasks) {
  const auto delegate = [] { Client::current().submit(say, 4); };
  EXPECT_EXIT(returns_from_main([&] { processes().submit(delegate); }), ExitedWithCode(0), "said 4");
}

TEST(TaskEnd, GivesItsResourcesToItsOwnTasksThatReturnNothing) {
  static std::atomic<int> users = 0;
  static std::atomic<int> calls = 0;
  const auto use_gpu = [] {
    EXPECT_EQ(++users, 1);
    ++calls;
    --users;
  };
  const auto delegate = [use_gpu](int x) {
    Client::current().with({.resources = "gpu=1"}).submit(use_gpu);
    use_gpu();
    return x;
  };
  const Client client = Client::local(
      {.mode = Client::Workers::kThreads, .workers = 1, .threads = 2, .resources = "gpu=1", .dashboard = false});
  std::vector<int> numbers(20);
  std::iota(numbers.begin(), numbers.end(), 0);
  for (const int batch : {0, 5}) {
    calls = 0;
    const TaskOptions options{.batch = batch, .resources = "gpu=1"};
    EXPECT_EQ(client.gather(client.with(options).map(delegate, numbers)), numbers);
    std::vector<int> results;
    const Stream<int> source;
    source.scatter(client).map(delegate).with(options).gather().sink([&](int x) { results.push_back(x); });
    for (const int x : numbers) source.emit(x);
    source.drain();
    EXPECT_EQ(results, numbers);
    EXPECT_EQ(calls, 80);
  }
}

TEST_F(ProgramEnd, WaitsForPlainCallbacks) {
  const auto print = [](const std::exception_ptr& /*error*/, int x) { say(x); };
  EXPECT_EXIT(returns_from_main([&] { processes().submit(late, 5).async_get(print); }), ExitedWithCode(0), "said 5");
}

TEST_F(ProgramEnd, FailsWithAnErrorThatNothingHasRead) {
  EXPECT_EXIT(returns_from_main([] { processes().submit(complain); }), ExitedWithCode(1), "the disk is missing");
  EXPECT_EXIT(returns_from_main([] { processes().submit(refuse, 1).then(say); }), ExitedWithCode(1), "no such number");
}

TEST_F(ProgramEnd, IsQuietAboutErrorsThatWereReadAndTasksThatAreNotNeeded) {
  const auto body = [] {
    const Client client = processes();
    const Future<int> input = client.submit(refuse, 1);
    input.then(late).then(say);
    EXPECT_THROW(input.get(), TaskRaised);
    EXPECT_THROW(client.gather({client.submit(complain), client.submit(complain)}), TaskRaised);
    client.submit(run_until_stopped).cancel();
    const Future<int> cancelled = client.submit(result_when_stopped, 1);
    cancelled.then(say);
    cancelled.cancel();
    client.submit(result_when_stopped, 2);
  };
  EXPECT_EXIT(returns_from_main(body), ExitedWithCode(0), "^$");
}

TEST_F(ProgramEnd, DoesNotWaitIfTheProgramFailsAnyway) {
  EXPECT_EXIT(
      {
        static const Client kGlobal = processes();
        kGlobal.submit(run_until_stopped);
        std::exit(3);
      },
      ExitedWithCode(3), "^$");
  const auto unwind = [] {
    const Client client = threads();
    const Stream<int> numbers;
    numbers.scatter().map(result_when_stopped).gather().sink(say);
    numbers.emit(1);
    client.submit(run_until_stopped);
    complain();
  };
  EXPECT_THROW(unwind(), std::runtime_error);
}

TEST_F(ProgramEnd, DrainsStreamsBeforeItDestroysStaticObjects) {
  struct Sum {
    ~Sum() { std::cerr << "sum " << value << '\n'; }
    int value = 0;
  };
  const auto body = [] {
    const Client client = processes();
    const Stream<int> numbers;
    static Sum sum;
    numbers.scatter().map(late).gather().sink([](int x) { sum.value += x; });
    for (int x = 1; x <= 4; ++x) numbers.emit(x);
    std::exit(0);
  };
  EXPECT_EXIT(body(), ExitedWithCode(0), "sum 10");
}

TEST_F(ProgramEnd, DoesNotRunAStreamWithoutAHandleIntoDestroyedVariables) {
  const auto body = [] {
    const auto numbers = from_iterable(std::vector<int>(1000), {.loop = LoopThread()});
    numbers.scatter(processes()).map(late).gather().sink(say);
    numbers.start();
  };
  EXPECT_EXIT(returns_from_main(body), ExitedWithCode(1), "without a handle");
}

TEST_F(ProgramEnd, IsQuietIfAStreamWithoutAHandleHasDeliveredEverything) {
  const auto body = [] {
    static std::promise<void> last;
    {
      const auto numbers = from_iterable(std::vector{1, 2, 3}, {.loop = LoopThread()});
      numbers.scatter(processes()).map(late).gather().sink([](int x) {
        if (x == 3) last.set_value();
      });
      numbers.start();
    }
    last.get_future().wait();
  };
  EXPECT_EXIT(returns_from_main(body), ExitedWithCode(0), "^$");
}

TEST_F(ProgramEnd, ExcusesALostCallOfRunOnAllThatHasSucceededElsewhere) {
  const auto body = [] {
    const Client client = Client::local({.workers = 2, .dashboard = false});
    client.wait_for_workers(2);
    const int victim = client.submit([] { return getpid(); }).get();
    const auto die_in = [](int process) {
      if (getpid() == process) raise(SIGKILL);
    };
    client.run_on_all(die_in, victim);
  };
  EXPECT_EXIT(returns_from_main(body), ExitedWithCode(0), "");
}

TEST_F(ProgramEnd, FailsWithTheUnhandledErrorOfAStream) {
  const auto body = [] {
    const Stream<int> numbers;
    numbers.scatter(processes()).map(refuse).gather().sink(say);
    numbers.emit(1);
  };
  EXPECT_EXIT(returns_from_main(body), ExitedWithCode(1), "program fails.*no such number");
}

TEST_F(ProgramEnd, FailsIfAStreamCannotWaitOnItsOwnLoop) {
  const auto body = [] {
    asio::io_context io;
    const Client client = Client::local({.workers = 1, .dashboard = false, .client = {.loop = io}});
    asio::post(io, [] {
      const Stream<int> numbers;
      numbers.scatter().map(late).gather().sink(say);
      numbers.emit(1);
    });
    io.poll();
  };
  EXPECT_EXIT(returns_from_main(body), ExitedWithCode(1), "async_drain");
}

TEST(ClientEnd, CloseThrowsAnUnreadErrorOnce) {
  const Client client = threads();
  for (int i = 0; i < 300; ++i) client.submit(complain).wait();
  EXPECT_THAT([&] { client.close(); }, ThrowsMessage<TaskRaised>(HasSubstr("the disk is missing")));
  client.close();
}

TEST(ClientEnd, ATaskFailsWithTheUnreadErrorOfItsOwnTask) {
  const auto delegate = [] {
    Client::current().submit(complain);
    return 1;
  };
  const Client client = processes();
  EXPECT_THAT([&] { client.submit(delegate).get(); }, ThrowsMessage<TaskRaised>(HasSubstr("the disk is missing")));
}

TEST(StreamEnd, TheLastHandleDrainsAlsoAfterItsClient) {
  std::vector<int> seen;
  const auto note = [&seen](int x) { seen.push_back(x); };
  {
    const Stream<int> numbers;
    numbers.scatter(threads()).map(late).gather().map_blocking(late).sink(note);
    for (int x = 1; x <= 3; ++x) numbers.emit(x);
  }
  EXPECT_THAT(seen, ElementsAre(1, 2, 3));
}

// ---- results that are computed again

std::vector<long> samples(bool is_random) {
  std::vector<long> values(100'000, 7);
  if (is_random) values[54'321] = std::random_device()();
  return values;
}
std::vector<long> copy_of(const std::vector<long>& values) { return values; }
long sum_of(const std::vector<long>& values) { return std::reduce(values.begin(), values.end()); }

void kill_the_worker(const Client& client) {
  const auto process = [&client] { return client.submit([] { return getpid(); }).get(); };
  const int first = process();
  kill(first, SIGKILL);
  ASSERT_TRUE(becomes_true([&] { return process() != first; }));
}

TEST(LostResults, MustNotChangeAfterTheyWereUsed) {
  const Client client = processes();
  const auto fixed = client.submit(samples, false);
  const auto random = client.submit(samples, true);
  const long sum = fixed.then(sum_of).get();
  random.then(copy_of).then(sum_of).wait();
  kill_the_worker(client);
  EXPECT_EQ(fixed.then(sum_of).get(), sum);
  EXPECT_THAT([&] { random.get(); }, ThrowsMessage<WorkerLost>(HasSubstr("computed again")));
}

TEST(LostResults, MayChangeWithAllThatWasMadeOfThemUntilTheyAreUsed) {
  const Client client = processes();
  const auto random = client.submit(samples, true);
  const auto copy = random.then(copy_of);
  copy.wait();
  kill_the_worker(client);
  EXPECT_TRUE(random.get() == copy.get());
}

}  // namespace penstock::ends_test
