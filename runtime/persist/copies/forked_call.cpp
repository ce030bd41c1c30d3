// Runs a function in a forked child that is cut off from the program's files and connections, and reports its result.
#include "runtime/persist/copies/forked_call.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <new>
#include <system_error>
#include <thread>
#include <vector>

#include "penstock/error.hpp"
#include "penstock/log.hpp"

namespace penstock::detail {
namespace {

// Replaces each descriptor of the child: files are opened again only for reading, and all others become /dev/null. An
// inherited descriptor would share its position with the program, or keep a session and its locks alive.
void detach_descriptors() {
  const std::vector<std::filesystem::path> open(std::filesystem::directory_iterator("/proc/self/fd"), {});
  for (const std::filesystem::path& path : open) {
    std::error_code closed;
    const bool is_file = std::filesystem::is_regular_file(path, closed) || std::filesystem::is_directory(path, closed);
    int harmless = is_file ? ::open(path.c_str(), O_RDONLY | O_CLOEXEC) : -1;
    if (harmless < 0)
      harmless = is_file ? ::open(path.c_str(), O_PATH | O_CLOEXEC) : ::open("/dev/null", O_RDWR | O_CLOEXEC);
    if (::dup2(harmless, std::stoi(path.filename())) < 0) throw Error("the program has too many open files");
    ::close(harmless);
  }
}

[[noreturn]] void refuse_trial() {
  throw Unavailable("cannot start a process to try it: " + std::generic_category().message(errno));
}

}  // namespace

// The child writes its result into a shared page.
struct ForkedCall::Verdict {
  bool has_succeeded = false;
  std::array<char, 4000> error = {};
};

ForkedCall::ForkedCall(absl::FunctionRef<void()> work) {
  void* const page = ::mmap(nullptr, sizeof(Verdict), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (page == MAP_FAILED) refuse_trial();
  verdict_.reset(new (page) Verdict, [](Verdict* verdict) { ::munmap(verdict, sizeof(Verdict)); });
  const pid_t parent = ::getpid();
  child_ = ::fork();
  if (child_ < 0) refuse_trial();
  if (child_ > 0) return;
  try {
    // Only the child gets here. It must die with its parent, which may have ended even before prctl().
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != parent) ::_exit(0);
    detach_descriptors();
    set_log_handler({});
    work();
    verdict_->has_succeeded = true;
  } catch (const std::exception& error) {
    std::string_view(error.what()).copy(verdict_->error.data(), verdict_->error.size() - 1);
  } catch (...) {
    // The child must not return into the program.
  }
  ::_exit(0);
}

ForkedCall::~ForkedCall() {
  if (child_ == 0) return;
  ::kill(child_, SIGKILL);
  ::waitpid(child_, nullptr, 0);
}

std::string ForkedCall::problem(const std::atomic<bool>& is_cancelled) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::minutes{5};
  int status = 0;
  for (; ::waitpid(child_, &status, WNOHANG) == 0; std::this_thread::sleep_for(std::chrono::milliseconds{10})) {
    if (is_cancelled || std::chrono::steady_clock::now() > end) return "an attempt has not ended within 5 minutes";
  }
  child_ = 0;
  if (verdict_->has_succeeded || verdict_->error.front() != '\0') return verdict_->error.data();
  return "an attempt has ended its process" +
         (WIFSIGNALED(status) ? " with signal " + std::to_string(WTERMSIG(status)) : "");
}

}  // namespace penstock::detail
