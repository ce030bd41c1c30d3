// The processes of a client, Client::set_up() and ClientOptions::threads_per_process, on local clusters of processes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <exception>
#include <penstock/penstock.hpp>
#include <penstock/worker.hpp>
#include <set>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "tests/client/becomes_true.hpp"
#include "tests/client/door.hpp"
#include "tests/support/logged_problems.hpp"
#include "tests/support/matchers.hpp"

namespace penstock::own_processes {
namespace {

using matchers::ElementsAre;
using testing::HasSubstr;

int factor = 1;
void set_factor(int value) { factor = value; }
void add_to_factor(int value) { factor += value; }
int times_factor(int x) { return x * factor; }
int process_id() { return getpid(); }

struct ClientWithOwnProcesses : testing::Test {
  void TearDown() override { factor = 1; }
  Client client = Client::local({.workers = 2, .threads = 2, .dashboard = false});
};

TEST_F(ClientWithOwnProcesses, RunsEachSetUpOnceAndInOrderBeforeLaterTasks) {
  client.set_up(set_factor, 3);
  client.set_up(add_to_factor, 4);
  EXPECT_THAT(client.gather(client.map(times_factor, {1, 2, 3, 4, 5, 6})), ElementsAre(7, 14, 21, 28, 35, 42));
  EXPECT_EQ(factor, 1);
}

TEST_F(ClientWithOwnProcesses, GivesEachTaskTheSettingsOfItsSubmit) {
  std::vector<Future<int>> results;
  Future<int> input = client.submit([] { return 1; });
  for (int setting = 1; setting <= 4; ++setting) {
    results.push_back(client.submit(times_factor, input));
    input = client.submit([](int) { return 1; }, results.back());
    client.set_up(set_factor, 10 * setting);
  }
  EXPECT_THAT(client.gather(results), ElementsAre(1, 10, 20, 30));
}

TEST_F(ClientWithOwnProcesses, LosesOnlyTheTaskThatCrashes) {
  const Client one = Client::local({.workers = 1, .threads = 2, .dashboard = false});
  const Door door;
  const auto neighbour =
      one.submit([](const std::string& name) { return wait_at(name) ? this_task::attempt() : 0; }, door.name());
  ASSERT_TRUE(door.is_reached());
  EXPECT_THROW(one.submit([] { _exit(9); }).get(), WorkerLost);
  door.open();
  EXPECT_EQ(neighbour.get(), 1U);
}

TEST_F(ClientWithOwnProcesses, StartsNoFurtherProcessForOneTaskAtATime) {
  const Client one = Client::local({.workers = 1, .threads = 4, .dashboard = false});
  std::set<int> processes;
  for (int i = 0; i < 50; ++i) processes.insert(one.submit(process_id).get());
  EXPECT_EQ(processes.size(), 1U);
}

TEST_F(ClientWithOwnProcesses, StartsNoFurtherProcessIfTheMemoryHasNoRoom) {
#ifdef __SANITIZE_THREAD__
  GTEST_SKIP() << "ThreadSanitizer triples the memory of the model, so that one process exceeds the limit";
#endif
  const Client one = Client::local({.workers = 1, .threads = 4, .dashboard = false, .memory_limit = 700U << 20U});
  const auto with_model = [](int) {
    static const std::vector<char> model(400U << 20U, 1);
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
    return getpid() * model.back();
  };
  const int first = one.submit(with_model, 0).get();
  EXPECT_THAT(one.gather(one.map(with_model, std::vector<int>(20))), testing::Each(first));
}

TEST_F(ClientWithOwnProcesses, NamesTheOptionThatSavesMemoryIfTheSystemKillsItsProcesses) {
  EXPECT_THAT([&] { client.submit([] { return raise(SIGKILL); }).get(); },
              testing::ThrowsMessage<WorkerLost>(HasSubstr("threads_per_process = 0")));
}

TEST_F(ClientWithOwnProcesses, HasOneProcessForEachWorkerWithZeroThreadsPerProcess) {
  const Client safe = Client::connect(client.address(), {.threads_per_process = 0});
  const Client other = Client::connect(client.address(), {.threads_per_process = 0});
  std::set<int> processes;
  for (const Client& each : {safe, other}) {
    for (const auto& [name, process] : each.run_on_all(process_id)) processes.insert(process.get());
  }
  EXPECT_EQ(processes.size(), 4U);
}

TEST_F(ClientWithOwnProcesses, ServesManyClientsAtOnceAndInARow) {
  const Client one = Client::local({.workers = 1, .dashboard = false});
  std::vector<Client> clients;
  std::vector<Future<std::vector<int>>> stored;  // They keep the processes from being evicted.
  std::set<int> processes{one.submit(process_id).get()};
  for (int i = 0; i < 20; ++i) {
    clients.push_back(Client::connect(one.address()));
    stored.push_back(clients.back().submit([] { return std::vector<int>(100'000); }));
    processes.insert(clients.back().submit(process_id).get());
    processes.insert(Client::connect(one.address()).submit(process_id).get());
  }
  EXPECT_EQ(processes.size(), 41U);
}

TEST_F(ClientWithOwnProcesses, RepeatsEachSuccessfulCallOfRunOnAllOnceAfterARestart) {
  for (const Client& each : {client, Client::local({.workers = 1, .dashboard = false})}) {
    for (const auto& [name, done] : each.run_on_all(add_to_factor, 2)) done.get();
    for (const auto& [name, done] : each.run_on_all([] { throw std::runtime_error("no"); }))
      EXPECT_THROW(done.get(), TaskRaised);
    for (const auto& [name, done] : each.run_on_all([] { factor *= 10; })) done.get();
    for (const auto& [name, result] : each.run_on_all(times_factor, 1)) EXPECT_EQ(result.get(), 30);
    for (const auto& [name, process] : each.run_on_all(process_id)) {
      kill(process.get(), SIGKILL);
      EXPECT_TRUE(becomes_true([id = process.get()] { return kill(id, 0) != 0; }));
    }
    EXPECT_EQ(each.submit(times_factor, 1).get(), 30);
    each.set_up(add_to_factor, 5);
    EXPECT_EQ(each.submit(times_factor, 1).get(), 35);
  }
}

TEST_F(ClientWithOwnProcesses, KnowsItsFirstProcessByTheNameOfTheWorker) {
  const auto name_here = [] { return this_task::worker(); };
  const auto names = client.run_on_all(name_here);
  for (const auto& [name, there] : names) EXPECT_EQ(there.get(), name);
  const std::vector<WorkerInfo> workers = client.list_workers();
  ASSERT_EQ(workers.size(), 2U);
  for (const WorkerInfo& worker : workers) {
    EXPECT_TRUE(names.contains(worker.name) && names.contains(worker.processes.at(0)));
    EXPECT_EQ(worker.done, 2U);
  }
}

TEST_F(ClientWithOwnProcesses, UsesAWorkerWithoutASupervisorAndKeepsTheTasksOfItsTasks) {
  Worker embedded({.scheduler = client.address(), .name = "embedded", .threads = 1, .token = client.token()});
  embedded.start();
  client.wait_for_workers(3);
  const Client there = client.with({.worker = "embedded"});
  EXPECT_EQ(there.submit(process_id).get(), getpid());
  const auto inner = [](const std::string& worker) {
    return Client::current().with({.worker = worker}).submit(process_id).get();
  };
  const std::string first = client.list_workers().front().name;
  EXPECT_EQ(there.submit(inner, first).get(), client.with({.worker = first}).submit(process_id).get());
}

TEST_F(ClientWithOwnProcesses, RunsMoreSettingsThanAWorkerHasSlots) {
  const Client small = Client::local({.workers = 1, .dashboard = false});
  std::vector<Future<int>> results;
  for (int setting = 0; setting < 20; ++setting) {
    small.set_up(set_factor, setting);
    results.push_back(small.submit(times_factor, 2));
  }
  for (int setting = 0; setting < 20; ++setting)
    EXPECT_EQ(results.at(static_cast<std::size_t>(setting)).get(), 2 * setting);
}

TEST_F(ClientWithOwnProcesses, ComputesALostResultAgainWithItsOldSettings) {
  client.set_up(set_factor, 2);
  const auto large = client.submit([] { return std::vector<int>(100'000, factor); });
  const int keeper = client.submit([](const std::vector<int>&) { return 0; }, large).get();
  const auto processes = client.run_on_all(process_id);
  for (const auto& [name, process] : processes) process.wait();
  client.set_up(set_factor, 5);
  for (const auto& [name, process] : processes) kill(process.get(), SIGKILL);
  for (const auto& [name, process] : processes) {
    EXPECT_TRUE(becomes_true([id = process.get()] { return kill(id, 0) != 0; }));
  }
  const auto both = [](const std::vector<int>& numbers) { return std::pair(numbers.back(), factor); };
  EXPECT_EQ(client.submit(both, large).get(), std::pair(2 + keeper, 5));
}

TEST_F(ClientWithOwnProcesses, SetsUpAStreamThatWasBuiltBefore) {
  Stream<int> source;
  std::vector<int> results;
  source.scatter(client).map(times_factor).gather().sink([&](int x) { results.push_back(x); });
  for (const int setting : {1, 2, 3}) {
    if (setting > 1) client.set_up(set_factor, setting);
    source.emit(10);
    source.drain();
  }
  EXPECT_THAT(results, ElementsAre(10, 20, 30));
}

TEST_F(ClientWithOwnProcesses, SetsUpTheTasksOfTasks) {
  client.set_up(set_factor, 6);
  const auto outer = [] {
    const Client inner = Client::current();
    return inner.gather(inner.map(times_factor, {1, 2, 3}));
  };
  EXPECT_THAT(client.submit(outer).get(), ElementsAre(6, 12, 18));
}

TEST_F(ClientWithOwnProcesses, TakesFuturesAndBroadcastValuesAsArguments) {
  const auto table = client.broadcast(std::vector<int>(100'000, 3));
  client.set_up([](const std::vector<int>& numbers, int more) { factor = numbers.back() + more; }, table,
                client.submit([] { return 4; }));
  EXPECT_EQ(client.submit([](const std::vector<int>& numbers) { return numbers.front() * factor; }, table).get(), 21);
}

TEST_F(ClientWithOwnProcesses, ReportsAnExceptionOfASetUpAsAnOutageWithItsCause) {
  client.set_up([] { throw std::out_of_range("no settings file"); });
  try {
    client.submit(times_factor, 1).get();
    ADD_FAILURE() << "the task has run";
  } catch (const TaskRaised& error) {
    EXPECT_TRUE(error.is_outage());
    EXPECT_THAT(error.what(), testing::AllOf(HasSubstr("no settings file"), HasSubstr("set_up(")));
    EXPECT_THROW(std::rethrow_if_nested(error), std::out_of_range);
  }
}

TEST_F(ClientWithOwnProcesses, ReportsACrashOfASetUpAsAnOutage) {
  client.set_up([] { _exit(9); });
  try {
    client.submit(times_factor, 1).get();
    ADD_FAILURE() << "the task has run";
  } catch (const WorkerLost& error) {
    EXPECT_TRUE(error.is_outage());
    EXPECT_THAT(error.what(), HasSubstr("exit code 9 in set_up("));
  }
}

TEST_F(ClientWithOwnProcesses, RefusesASetUpThatSubmitsTasksAndATaskThatSetsUp) {
  const auto error_of = [](const auto& future) {
    try {
      future.get();
    } catch (const TaskRaised& error) {
      return error.text();
    }
    return std::string();
  };
  EXPECT_THAT(error_of(client.submit([] { Client::current().set_up(set_factor, 2); })),
              HasSubstr("a task cannot call"));
  client.set_up([] { Client::current().submit(process_id).get(); });
  EXPECT_THAT(error_of(client.submit(process_id)), HasSubstr("cannot submit tasks"));
}

TEST_F(ClientWithOwnProcesses, RefusesMoreSetUpsThanItsLimit) {
  for (int i = 0; i < 1000; ++i) client.set_up(add_to_factor, 1);
  EXPECT_THROW(client.set_up(add_to_factor, 1), Error);
  EXPECT_EQ(client.submit(times_factor, 1).get(), 1001);
}

TEST_F(ClientWithOwnProcesses, SharesNoProcessWithAnotherClientAndEndsThemWithItself) {
  int own = 0;
  {
    const Client other = Client::connect(client.address());
    other.set_up(set_factor, 8);
    own = other.submit(process_id).get();
    EXPECT_EQ(other.submit(times_factor, 1).get(), 8);
    for (const auto& [name, result] : client.run_on_all(times_factor, 1)) EXPECT_EQ(result.get(), 1);
    EXPECT_EQ(client.list_workers().size(), 2U);
  }
  EXPECT_TRUE(becomes_true([own] { return kill(own, 0) != 0; }));
}

TEST_F(ClientWithOwnProcesses, RunsOneTaskAtATimeInEachOfAsManyProcessesAsThereAreThreads) {
  const Client careful = Client::connect(client.address());
  std::set<int> processes;
  for (const auto& [name, process] : careful.run_on_all(process_id)) processes.insert(process.get());
  EXPECT_EQ(processes.size(), 4U);
  EXPECT_EQ(careful.threads(), 4U);
  const auto is_alone = [](int) {
    static std::atomic<int> running{0};
    const bool was_alone = ++running == 1;
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
    return --running == 0 && was_alone;
  };
  EXPECT_THAT(careful.gather(careful.map(is_alone, std::vector<int>(200))), testing::Each(true));
}

TEST_F(ClientWithOwnProcesses, SaysThatAWorkerWithoutASupervisorCannotProvideThem) {
  Worker embedded({.scheduler = client.address(), .name = "embedded", .threads = 1, .token = client.token()});
  embedded.start();
  client.wait_for_workers(3);
  const LoggedProblems problems;
  client.set_up(set_factor, 2);
  EXPECT_EQ(client.submit(times_factor, 1).get(), 2);
  EXPECT_THROW(client.with({.worker = "embedded"}).submit(process_id).get(), NoWorker);
  EXPECT_THAT(problems.text, HasSubstr("worker 'embedded' cannot start the processes"));
}

TEST_F(ClientWithOwnProcesses, CallsTheSetUpInTheProgramIfItsWorkersAreThreads) {
  const Client threads = Client::local(
      {.mode = Client::Workers::kThreads, .workers = 3, .dashboard = false, .client = {.threads_per_process = 1}});
  const auto earlier = threads.submit(times_factor, 1);
  threads.set_up(set_factor, 4);
  EXPECT_EQ(earlier.get(), 1);
  EXPECT_EQ(threads.submit(times_factor, 1).get(), 4);
  EXPECT_EQ(threads.threads(), 1U);
  EXPECT_THROW(threads.set_up([] { throw std::runtime_error("no"); }), TaskRaised);
}

}  // namespace
}  // namespace penstock::own_processes
