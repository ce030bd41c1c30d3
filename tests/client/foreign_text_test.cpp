// Texts that are not UTF-8, such as names of old files and messages of old libraries. They must arrive unchanged, and
// must not break anything.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <penstock/penstock.hpp>
#include <stdexcept>
#include <string>

#include "tests/support/matchers.hpp"

namespace penstock {
namespace {

using penstock::matchers::ElementsAre;
using ::testing::HasSubstr;

template <class T>
std::string error_of(const Future<T>& future) {
  try {
    future.get();
  } catch (const TaskError& error) {
    return error.what();
  }
  return "no error";
}

class ForeignText : public testing::Test {
 protected:
  // Checks that each worker still runs tasks, and that none was restarted.
  void expect_all_workers() const {
    EXPECT_EQ(client.run_on_all([] { return 42; }).size(), 2u);
    for (const auto& [name, answer] : client.run_on_all([] { return 42; })) EXPECT_EQ(answer.get(), 42) << name;
  }

  const Client client = Client::local(
      {.workers = 2, .resources = "gpu\xE8=1, gpu\xE9=1", .dashboard = false, .client = {.name = "Andr\xE9"}});
};

TEST_F(ForeignText, OfAnExceptionReachesTheClient) {
  const auto bad = client.map([](int) -> int { throw std::runtime_error("no file caf\xE9.txt"); }, std::vector(100, 0));
  for (const auto& future : bad) {
    EXPECT_THAT(error_of(future), HasSubstr("task raised std::runtime_error: no file caf\xE9.txt"));
  }
  expect_all_workers();
}

TEST_F(ForeignText, OfAnExceptionIsCutWhenItIsVeryLong) {
  const auto bad = client.submit([]() -> int { throw std::runtime_error(std::string(100'000'000, 'a')); });
  EXPECT_LT(error_of(bad).size(), 100'000u);
  expect_all_workers();
}

TEST_F(ForeignText, InTheLastLinesOfAWorkerIsPartOfTheError) {
  const auto bad = client.submit([]() -> int {
    std::fputs("caf\xE9 is closed\n", stderr);
    std::abort();
  });
  EXPECT_THAT(error_of(bad), HasSubstr("signal 6 (SIGABRT)"));
  EXPECT_THAT(error_of(bad), HasSubstr("caf\xE9 is closed"));
}

TEST_F(ForeignText, TellsNamesApartThatDifferInSuchABytesOnly) {
  client.publish("caf\xE8", 1);
  client.publish("caf\xE9", 2);
  EXPECT_EQ(client.get<int>("caf\xE8"), 1);
  EXPECT_EQ(client.get<int>("caf\xE9"), 2);
  EXPECT_THAT(client.published(), ElementsAre("caf\xE8", "caf\xE9"));
  client.withdraw("caf\xE9");
  EXPECT_THAT(client.published(), ElementsAre("caf\xE8"));
  for (const char* resource : {"gpu\xE8=1", "gpu\xE9=1"}) {
    EXPECT_EQ(client.with({.resources = resource}).submit([] { return 42; }).get(), 42);
  }
  EXPECT_EQ(client.list_workers().at(0).resources.size(), 2u);
}

}  // namespace
}  // namespace penstock
