// Clients in a child process after fork(). gRPC does not work there, and the parent's cluster must not be affected.
#include <gmock/gmock.h>

#include <asio/bind_executor.hpp>
#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <asio/use_future.hpp>
#include <cstdlib>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <penstock/penstock.hpp>
#include <string>
#include <vector>

#include "tests/client/door.hpp"
#include "tests/support/deadline.hpp"
#include "tests/support/in_child.hpp"

// A child lacks the threads of its parent, so LeakSanitizer would report their memory when the child exits.
static const pid_t parent_process = getpid();
extern "C" [[gnu::visibility("default")]] int __lsan_is_turned_off() { return getpid() != parent_process; }

namespace penstock {
namespace {

using testing::HasSubstr;

struct ForkedClient : testing::Test {
  static int twice(int x) { return 2 * x; }

  std::optional<Client> client = Client::local({.workers = 1, .dashboard = false});
};

TEST_F(ForkedClient, RefusesEveryCall) {
  const Door door;
  const auto held = client->submit([](const std::string& name) { return wait_at(name) ? 1 : 0; }, door.name());
  auto first = as_completed(std::vector{held});
  Stream<int> source;
  source.scatter().map(twice).gather().sink([](int) {});
  source.emit(1);
  const std::vector<std::function<void()>> calls{
      [&] { Client::connect(client->address()); },
      [&] { Client::local({.workers = 1, .dashboard = false}); },
      [&] { client->submit(twice, 1); },
      [&] { client->scatter(1); },
      [&] { client->close(); },
      [&] { static_cast<void>(client->list_workers()); },
      [&] { held.get(); },
      [&] { held.wait_for(std::chrono::seconds(1)); },
      [&] { held.async_get(asio::use_future).get(); },
      [&] { held.then(twice); },
      [&] { held.cancel(); },
      [&] { first.next(); },
      [&] { Stream<int>().scatter(); },
      [&] { source.emit(2); },
      [&] { source.drain(); },
      [&] { source.close(); },
  };
  for (std::size_t i = 0; i < calls.size(); ++i) {
    EXPECT_THAT(in_child([&] {
                  calls[i]();
                  return "nothing";
                }),
                HasSubstr("fork()"))
        << "call " << i;
  }
  door.open();
  EXPECT_EQ(held.get(), 1);
  source.drain();
}

TEST_F(ForkedClient, MayBeDestroyedWithoutHarmToTheParent) {
  auto futures = client->map(twice, std::vector{1, 2, 3});
  auto large = client->submit([] { return std::vector<int>(1'000'000, 1); });
  large.wait();
  auto source = std::make_unique<Stream<int>>();
  source->scatter().map(twice).gather().sink([](int) {});
  source->emit(1);
  EXPECT_EQ(in_child([&] {
              source.reset();
              futures.clear();
              large = {};
              client.reset();
              return "gone";
            }),
            "gone");
  EXPECT_EQ(client->gather(futures), (std::vector{2, 4, 6}));
  EXPECT_EQ(large.get().size(), 1'000'000u);
  source->drain();
}

// The loop's thread exists in the child, so the child destroys the nodes of the stream. Their tasks are in flight.
TEST_F(ForkedClient, StreamsCanBeDestroyedInTheChildIfTheForkingThreadRunsTheirLoop) {
  const Door door;
  asio::io_context io;
  auto source = std::make_unique<Stream<std::string>>();
  int results = 0;
  {
    ClientOptions options;
    options.loop = io;
    const auto scattered = source->scatter(Client::connect(client->address(), options));
    const auto note = [&](bool opened) { results += opened ? 1 : 0; };
    const auto wait = [](bool, const std::string& name) { return wait_at(name); };
    scattered.map(wait_at).gather().sink(note);
    scattered.accumulate(wait, false).gather().sink(note);
    scattered.keyed_accumulate(&std::string::size, wait, false).gather().sink([note](const auto& pair) {
      note(pair.second);
    });
  }
  source->emit(door.name());
  io.poll();
  EXPECT_EQ(in_child([&] {
              source.reset();
              return "gone";
            }),
            "gone");
  door.open();
  bool drained = false;
  source->async_drain(asio::bind_executor(io, [&](const std::exception_ptr& error) {
    EXPECT_EQ(error, nullptr);
    drained = true;
  }));
  io.restart();
  const auto work = asio::make_work_guard(io);
  while (!drained) io.run_one();
  EXPECT_EQ(results, 3);
}

TEST_F(ForkedClient, LetsTheChildExit) {
  static std::optional<Client> lives_longest;
  lives_longest = client;
  const pid_t child = fork();
  if (child == 0) {
    alarm(kDeadline.count());
    std::exit(7);
  }
  int status = 0;
  waitpid(child, &status, 0);
  EXPECT_TRUE(WIFEXITED(status)) << "signal " << WTERMSIG(status);
  EXPECT_EQ(WEXITSTATUS(status), 7);
  EXPECT_EQ(client->submit(twice, 21).get(), 42);
  lives_longest.reset();
}

}  // namespace
}  // namespace penstock
