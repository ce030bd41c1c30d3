#include "scheduler/options.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "tests/runtime/temp_folder.hpp"

namespace penstock::scheduler {
namespace {

using namespace std::chrono_literals;

ProgramOptions parse(std::vector<const char*> arguments) {
  arguments.insert(arguments.begin(), "penstock-scheduler");
  return parse_options(static_cast<int>(arguments.size()), arguments.data());
}

// Sets environment variables until it is destroyed.
class Variables {
 public:
  explicit Variables(std::vector<std::pair<const char*, const char*>> variables) : variables_(std::move(variables)) {
    for (const auto& [name, value] : variables_) setenv(name, value, 1);
  }
  ~Variables() {
    for (const auto& [name, value] : variables_) unsetenv(name);
  }

 private:
  std::vector<std::pair<const char*, const char*>> variables_;
};

// A configuration file that exists until this object is destroyed.
class File {
  const TempFolder folder_;

 public:
  explicit File(const std::string& text) { folder_.write("scheduler.toml", text); }

  const std::string path = folder_ / "scheduler.toml";
};

TEST(SchedulerOptions, ListenOnLoopbackOnlyByDefault) {
  const auto options = parse({});
  EXPECT_EQ(options.server.address, "127.0.0.1");
  EXPECT_EQ(options.server.dashboard_address, "127.0.0.1");
  EXPECT_EQ(options.server.port, 8786);
  EXPECT_FALSE(options.server.dashboard_port);
  EXPECT_TRUE(options.server.dashboard);
  EXPECT_FALSE(options.server.allow_insecure);
}

TEST(SchedulerOptions, LetTasksWaitForWorkersWithoutLimitByDefault) {
  EXPECT_EQ(parse({}).server.core.no_worker_timeout, 0s);
  EXPECT_EQ(parse({"--no-worker-timeout", "600"}).server.core.no_worker_timeout, 600s);
  EXPECT_EQ(parse({"--no-worker-timeout", "0"}).server.core.no_worker_timeout, 0s);
}

TEST(SchedulerOptions, ReadFlags) {
  const auto options = parse({"--port", "0", "--dashboard-port", "1", "--silence", "2.5", "--code-timeout", "0.25",
                              "--max-lost-workers", "7", "--no-dashboard"});
  EXPECT_EQ(options.server.port, 0);
  EXPECT_EQ(options.server.dashboard_port, 1);
  EXPECT_EQ(options.server.core.silence, 2500ms);
  EXPECT_EQ(options.server.core.code_timeout, 250ms);
  EXPECT_EQ(options.server.core.max_lost_workers, 7u);
  EXPECT_FALSE(options.server.dashboard);
}

TEST(SchedulerOptions, ReadTheEnvironment) {
  const Variables variables({{"PENSTOCK_ADDRESS", "0.0.0.0"},
                             {"PENSTOCK_PORT", "1"},
                             {"PENSTOCK_DASHBOARD_ADDRESS", "::1"},
                             {"PENSTOCK_DASHBOARD_PORT", "2"},
                             {"PENSTOCK_NO_DASHBOARD", "true"},
                             {"PENSTOCK_TOKEN", "sesame"},
                             {"PENSTOCK_ALLOW_INSECURE", "true"},
                             {"PENSTOCK_HEARTBEAT", "3"},
                             {"PENSTOCK_SILENCE", "4"},
                             {"PENSTOCK_CODE_TIMEOUT", "5"},
                             {"PENSTOCK_NO_WORKER_TIMEOUT", "6"},
                             {"PENSTOCK_MAX_LOST_WORKERS", "7"},
                             {"PENSTOCK_MAX_PROGRAM_BYTES", "8MiB"},
                             {"PENSTOCK_LOG_LEVEL", "debug"}});
  const auto options = parse({});
  EXPECT_EQ(options.server.address, "0.0.0.0");
  EXPECT_EQ(options.server.port, 1);
  EXPECT_EQ(options.server.dashboard_address, "::1");
  EXPECT_EQ(options.server.dashboard_port, 2);
  EXPECT_FALSE(options.server.dashboard);
  EXPECT_EQ(options.server.token, "sesame");
  EXPECT_TRUE(options.server.allow_insecure);
  EXPECT_EQ(options.server.core.heartbeat, 3s);
  EXPECT_EQ(options.server.core.silence, 4s);
  EXPECT_EQ(options.server.core.code_timeout, 5s);
  EXPECT_EQ(options.server.core.no_worker_timeout, 6s);
  EXPECT_EQ(options.server.core.max_lost_workers, 7u);
  EXPECT_EQ(options.server.core.max_program_bytes, 8u << 20);
  EXPECT_EQ(options.log_level, "debug");
}

TEST(SchedulerOptions, ReadAFile) {
  const File file("port = 3\nsilence = 9\nno-dashboard = true\n");
  const auto options = parse({"--config", file.path.c_str()});
  EXPECT_EQ(options.server.port, 3);
  EXPECT_EQ(options.server.core.silence, 9s);
  EXPECT_FALSE(options.server.dashboard);
}

TEST(SchedulerOptions, PreferAFlagToTheEnvironmentAndThatToAFile) {
  const File file("port = 3\nsilence = 9\nheartbeat = 4\n");
  const Variables variables({{"PENSTOCK_PORT", "2"}, {"PENSTOCK_SILENCE", "8"}});
  const auto options = parse({"--config", file.path.c_str(), "--port", "1"});
  EXPECT_EQ(options.server.port, 1);
  EXPECT_EQ(options.server.core.silence, 8s);
  EXPECT_EQ(options.server.core.heartbeat, 4s);
}

TEST(SchedulerOptions, PreferAFileToAnEmptyVariable) {
  const File file("token = \"sesame\"\n");
  const Variables variables({std::pair("PENSTOCK_TOKEN", "")});
  EXPECT_EQ(parse({"--config", file.path.c_str()}).server.token, "sesame");
}

TEST(SchedulerOptions, ReadUnitsAfterASpaceAndLevelsInAnyCase) {
  const File file("heartbeat = 2 s\nsilence = 1.5 minutes\nmax-program-bytes = 200 MiB\nlog-level = INFO\n");
  const auto options = parse({"--config", file.path.c_str()});
  EXPECT_EQ(options.server.core.heartbeat, 2s);
  EXPECT_EQ(options.server.core.silence, 90s);
  EXPECT_EQ(options.server.core.max_program_bytes, 200u << 20);
  EXPECT_EQ(options.log_level, "info");
  EXPECT_EQ(parse({"--max-program-bytes", "1.5 GiB"}).server.core.max_program_bytes, 1536u << 20);
  const Variables variables({std::pair("PENSTOCK_LOG_LEVEL", "WARNING")});
  EXPECT_EQ(parse({}).log_level, "warn");
}

TEST(SchedulerOptions, ReadNumbersWithLeadingZerosAsDecimal) {
  const File file("port = 024010\nmax-program-bytes = 010 KiB\n");
  const Variables variables({std::pair("PENSTOCK_DASHBOARD_PORT", "08787\r")});
  const auto options = parse({"--config", file.path.c_str(), "--max-lost-workers", "+010"});
  EXPECT_EQ(options.server.port, 24010);
  EXPECT_EQ(options.server.dashboard_port, 8787);
  EXPECT_EQ(options.server.core.max_program_bytes, 10u << 10);
  EXPECT_EQ(options.server.core.max_lost_workers, 10u);
  EXPECT_EQ(parse({"--port", "00"}).server.port, 0);
  EXPECT_EQ(parse({"--port", "0x10"}).server.port, 16);
}

TEST(SchedulerOptions, TakeATokenUnchangedFromAFlagAndTheEnvironment) {
  for (const char* token : {"#a", "[a,b]", "\"a\"", " a b\n", "a\\", "007", "{}"}) {
    EXPECT_EQ(parse({"--token", token}).server.token, token);
    const Variables variables({std::pair("PENSTOCK_TOKEN", token)});
    EXPECT_EQ(parse({}).server.token, token);
  }
}

TEST(SchedulerOptionsDeathTest, RefuseATokenThatIsEmptyOrInPartsWithoutRepeatingIt) {
  using ::testing::ExitedWithCode;
  const auto says = [](const char* text) -> ::testing::Matcher<const std::string&> {
    return ::testing::AllOf(::testing::HasSubstr(text), ::testing::Not(::testing::HasSubstr("sesame")));
  };
  const File file("token = #sesame\n");
  EXPECT_EXIT(parse({"--config", file.path.c_str()}), ExitedWithCode(110), says("line 1: token"));
  EXPECT_EXIT(parse({"--token", ""}), ExitedWithCode(105), says("--token: is empty"));
  EXPECT_EXIT(parse({"--token", (std::string(8192, 'a') + "sesame").c_str()}), ExitedWithCode(105), says("8192 bytes"));
  EXPECT_EXIT(parse({"--token", "open", "sesame"}), ExitedWithCode(109), says("not expected: ***"));
  EXPECT_EXIT(parse({"--tokn", "sesame"}), ExitedWithCode(109), says("--tokn ***"));
  EXPECT_EXIT(parse({"--tokn=sesame"}), ExitedWithCode(109), says("--tokn"));
}

TEST(SchedulerOptionsDeathTest, PrintTheVersion) {
  // The version goes to standard output, which a death test does not check.
  EXPECT_EXIT((dup2(STDERR_FILENO, STDOUT_FILENO), parse({"--version"})), ::testing::ExitedWithCode(0),
              "^[0-9]+\\.[0-9]+\\.[0-9]+\n$");
}

TEST(SchedulerOptionsDeathTest, ReportErrors) {
  EXPECT_EXIT(parse({"--port", "seven"}), ::testing::ExitedWithCode(104), "--port");
  EXPECT_EXIT(parse({"--port", ""}), ::testing::ExitedWithCode(105), "--port: must be a number, but is empty");
  EXPECT_EXIT(parse({"--dashboard-port", ""}), ::testing::ExitedWithCode(105), "--dashboard-port");
  EXPECT_EXIT(parse({"--heartbeat", "5"}), ::testing::ExitedWithCode(105), "must be longer than --heartbeat");
  EXPECT_EXIT(parse({"--silence", "500ms"}), ::testing::ExitedWithCode(105), "--silence \\(0.5 s\\) must be longer");
  EXPECT_EXIT(parse({"--silence", "-1"}), ::testing::ExitedWithCode(105), "--silence");
  EXPECT_EXIT(parse({"--silence", "nan"}), ::testing::ExitedWithCode(105), "--silence");
  EXPECT_EXIT(parse({"--heartbeat", "nan(1)"}), ::testing::ExitedWithCode(105), "--heartbeat");
  EXPECT_EXIT(parse({"--max-program-bytes", " -1"}), ::testing::ExitedWithCode(105), "--max-program-bytes");
  EXPECT_EXIT(parse({"--max-program-bytes=-1"}), ::testing::ExitedWithCode(105), "--max-program-bytes");
  EXPECT_EXIT(parse({"--prot", "1"}), ::testing::ExitedWithCode(109), "--prot");
  const File file("prot = 1\n");
  EXPECT_EXIT(parse({"--config", file.path.c_str()}), ::testing::ExitedWithCode(110), "prot");
}

}  // namespace
}  // namespace penstock::scheduler
