// The child of from_process() ends when its program is killed.
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <iterator>

#include "tests/runtime/process_support.hpp"
#include "tests/runtime/temp_folder.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests

// Runs a script with from_process() in a copy of this program, which leads a process group like a job of a shell.
class ProgramWithChild {
 public:
  ProgramWithChild(const std::string& script, Duration kill_after, bool forks = false) : pid_(fork()) {
    if (pid_ != 0) return;
    setpgid(0, 0);
    signal(SIGINT, SIG_DFL);
    alarm(2 * kDeadline.count());
    VirtualLoop loop;
    const auto source = from_process({"/bin/sh", "-c", script},
                                     {.working_directory = folder.string(), .kill_after = kill_after, .loop = loop});
    source.sink([&](const std::string& line) {
      if (forks && fork() == 0) {
        alarm(2 * kDeadline.count());
        for (;;) pause();
      }
      folder.write("line", line + "\n");
      folder.rename("line", "pids");
    });
    source.start();
    for (;; std::this_thread::sleep_for(1ms)) loop.run_pending();
  }
  ~ProgramWithChild() {
    kill(-pid_, SIGKILL);
    waitpid(pid_, nullptr, 0);
  }
  ProgramWithChild(const ProgramWithChild&) = delete;
  ProgramWithChild& operator=(const ProgramWithChild&) = delete;

  // Waits for the first line of the script, and returns the process ids in it.
  std::vector<pid_t> pids() const {
    EXPECT_TRUE(comes_true([&] { return std::filesystem::exists(folder / "pids"); }));
    std::ifstream file(folder / "pids");
    return {std::istream_iterator<pid_t>(file), {}};
  }
  pid_t pid() const { return pid_; }

  const TempFolder folder;

 private:
  const pid_t pid_;
};

bool all_end(const std::vector<pid_t>& pids) {
  return !pids.empty() && comes_true([&] { return std::ranges::all_of(pids, is_dead); });
}

TEST(ChildOfAKilledProgram, EndsWithItsPipeline) {
  for (const int signal : {SIGINT, SIGTERM, SIGKILL}) {
    const ProgramWithChild program("sleep 1000 | sleep 1000 & echo $$ $!; wait", 1h);
    const auto pids = program.pids();
    kill(-program.pid(), signal);
    EXPECT_TRUE(all_end(pids)) << signal;
  }
}

TEST(ChildOfAKilledProgram, MayTidyUp) {
  const ProgramWithChild program("trap 'sleep 0.2; echo > tidy; exit' TERM; echo $$; while :; do sleep 0.01; done", 1h);
  const auto pids = program.pids();
  kill(program.pid(), SIGKILL);
  EXPECT_TRUE(all_end(pids));
  EXPECT_TRUE(std::filesystem::exists(program.folder / "tidy"));
}

TEST(ChildOfAKilledProgram, IsKilledIfItIgnoresTheSignal) {
  const ProgramWithChild program("trap '' TERM; sleep 1000 & echo $$ $!; wait", 100ms);
  const auto pids = program.pids();
  kill(program.pid(), SIGKILL);
  EXPECT_TRUE(all_end(pids));
}

TEST(ChildOfAKilledProgram, EndsAlthoughAForkOfTheProgramStillRuns) {
  const ProgramWithChild program("echo $$; exec sleep 1000", 1h, true);
  const auto pids = program.pids();
  kill(program.pid(), SIGKILL);
  EXPECT_TRUE(all_end(pids));
}

}  // namespace
}  // namespace penstock
