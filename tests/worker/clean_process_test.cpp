// A worker has no terminal and no foreign descriptors, and its memory includes that of its descendants.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>
#include <vector>

#include "worker/supervisor/child_start.hpp"
#include "worker/system/process_stat.hpp"

namespace penstock::worker {
namespace {

constexpr std::uint64_t kMebibyte = 1 << 20;

// Returns the first line that the script prints.
std::string first_line_of(ChildProcess& child) {
  std::string text;
  for (pollfd output{child.output_fd(), POLLIN, 0}; text.find('\n') == std::string::npos;) {
    if (poll(&output, 1, 60'000) != 1 || !child.read_output([&](std::string_view more) { text += more; })) break;
  }
  return text.substr(0, text.find('\n'));
}

std::unique_ptr<ChildProcess> start_shell(const std::string& script) {
  return start_child({.program = "/bin/sh", .args = {"-c", script}}).value();
}

TEST(CleanProcess, HasNoDescriptorOfTheProgram) {
  const int null = open("/dev/null", O_RDONLY | O_CLOEXEC);
  const int inheritable = fcntl(null, F_DUPFD, 700);
  EXPECT_EQ(first_line_of(*start_shell("test -e /proc/self/fd/" + std::to_string(inheritable) + "; echo $?")), "1");
  close(inheritable);
  close(null);
}

TEST(CleanProcess, HasNoTerminalAlthoughTheProgramHasOne) {
  const auto in_terminal = [] {
    const int master = posix_openpt(O_RDWR | O_NOCTTY);
    if (setsid() < 0 || grantpt(master) != 0 || unlockpt(master) != 0) _exit(2);
    // NOLINTNEXTLINE(concurrency-mt-unsafe): this process has one thread
    if (open(ptsname(master), O_RDWR) < 0 || open("/dev/tty", O_RDWR) < 0) _exit(3);
    _exit(first_line_of(*start_shell("(: </dev/tty) 2>/dev/null && echo terminal || echo none")) == "none" ? 0 : 1);
  };
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(in_terminal(), testing::ExitedWithCode(0), "");
}

TEST(CleanProcess, ItsMemoryIncludesThatOfItsTools) {
  // The inner shell is a grandchild, and keeps a variable of 30 MB.
  const auto child = start_shell(R"(sh -c 'x=$(head -c 30000000 /dev/zero | tr "\0" x); echo full; sleep 600; :'; :)");
  ASSERT_EQ(first_line_of(*child), "full");
  EXPECT_LT(resident_bytes(child->pid()), 10 * kMebibyte);
  EXPECT_GT(resident_bytes_with_descendants(child->pid()), 25 * kMebibyte);
  child->signal_group(SIGKILL);
}

TEST(CleanProcess, AForkedChildDoesNotCountTheMemoryThatItShares) {
#ifdef __SANITIZE_THREAD__
  GTEST_SKIP() << "ThreadSanitizer's own memory is larger than the shared one, and changes in both processes";
#endif
  const std::vector<char> shared(64 * kMebibyte, 'x');
  const pid_t child = fork();
  if (child == 0) pause();
  ASSERT_GT(child, 0);
  EXPECT_LT(resident_bytes_with_descendants(getpid()), resident_bytes(getpid()) + shared.size() / 2);
  kill(child, SIGKILL);
  waitpid(child, nullptr, 0);
}

}  // namespace
}  // namespace penstock::worker
