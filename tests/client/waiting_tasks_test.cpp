// Tasks that no worker can run, and the messages about them in the client's log.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <penstock/penstock.hpp>
#include <penstock/worker.hpp>
#include <string>

#include "client/wait_log.hpp"
#include "scheduler/server.hpp"
#include "tests/client/becomes_true.hpp"

namespace penstock {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;
using testing::MatchesRegex;

int next_number(int x) { return x + 1; }

class WaitingTasks : public testing::Test {
 protected:
  WaitingTasks() {
    scheduler::ServerOptions options;
    options.port = 0;
    options.dashboard = false;
    options.core.tell_wait_after = 10ms;
    server = *scheduler::Server::start(std::move(options));
    // Writes standard error to a file, which the test can read while the client runs.
    dup2(fileno(file), STDERR_FILENO);
  }
  ~WaitingTasks() override {
    dup2(standard_error, STDERR_FILENO);
    close(standard_error);
    std::fclose(file);
  }

  std::string log() const {
    std::string text(std::size_t{1} << 20, '\0');
    const ssize_t size = pread(fileno(file), text.data(), text.size(), 0);
    text.resize(static_cast<std::size_t>(std::max<ssize_t>(size, 0)));
    return text;
  }
  bool is_logged(const std::string& text) const {
    return becomes_true([&] { return log().find(text) != std::string::npos; });
  }
  std::string address() const { return "127.0.0.1:" + std::to_string(server->port()); }

  std::FILE* const file = std::tmpfile();
  const int standard_error = dup(STDERR_FILENO);
  std::unique_ptr<scheduler::Server> server;
};

TEST_F(WaitingTasks, AreLoggedWithTheReasonAndACommandThatHelps) {
  const Client client = Client::connect(address());
  const auto future = client.submit(next_number, 1);
  EXPECT_TRUE(
      is_logged("tasks wait: no worker is connected to the scheduler. Start a worker that can run them: "
                "penstock-worker --scheduler " +
                address() + " --app /"))
      << log();
  Worker worker({.scheduler = address(), .threads = 1});
  worker.start();
  EXPECT_EQ(future.get(), 2);
  EXPECT_TRUE(is_logged("tasks no longer wait: workers can run them")) << log();
}

TEST_F(WaitingTasks, NameTheResourcesThatNoWorkerHas) {
  Worker worker({.scheduler = address(), .threads = 1});
  worker.start();
  const Client client = Client::connect(address());
  client.wait_for_workers(1);
  const auto future = client.with({.resources = "gpu=1"}).submit(next_number, 1);
  EXPECT_TRUE(is_logged("--resources gpu=1")) << log();
  future.cancel();
}

TEST(WorkerCommand, QuotesWordsThatAShellWouldSplit) {
  EXPECT_THAT(client::worker_command("host:1", {}, "gpu=1, licence=2"),
              MatchesRegex("penstock-worker --scheduler host:1 --app /.* --resources 'gpu=1, licence=2'"));
}

TEST(WaitLog, DoesNotRepeatARecentMessage) {
  client::WaitLog log;
  const client::WaitLog::Clock::time_point start{};
  EXPECT_FALSE(log.over());
  EXPECT_TRUE(log.waits("no worker", start));
  EXPECT_TRUE(log.over());
  EXPECT_FALSE(log.waits("no worker", start + 10s));
  EXPECT_FALSE(log.over()) << "the second time was not logged";
  EXPECT_TRUE(log.waits("no code", start + 20s));
  EXPECT_TRUE(log.waits("no worker", start + 30s));
  EXPECT_TRUE(log.waits("no worker", start + 91s));
}

}  // namespace
}  // namespace penstock
