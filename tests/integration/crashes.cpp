// Runs tasks that crash or take long, for crash_test.py. Usage: crashes KIND [SCHEDULER]
#include <link.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <future>
#include <iostream>
#include <penstock/penstock.hpp>
#include <stdexcept>
#include <string>
#include <thread>

#include "tests/client/door.hpp"

namespace {

[[gnu::always_inline]] inline int value_at(const volatile int* address) {
  return *address;  // NOLINT(clang-analyzer-core.NullDereference) null: first
}

int recurse(int depth) {
  volatile char used[4000];
  used[0] = 1;
  return depth < 0 ? 0 : recurse(depth + 1) + used[0];  // overflow: first
}

void fail_although_noexcept(const std::string& text) noexcept {
  [&] { throw std::runtime_error(text); }();  // NOLINT(bugprone-exception-escape)
}

// The exception reaches noexcept after a destructor has run.
[[gnu::noinline]] void fail_with_a_local(const std::string& text) {
  const std::string local = text + "!";
  throw std::runtime_error(local);
}
void unwind_into_noexcept() noexcept { fail_with_a_local("unexpected"); }  // NOLINT(bugprone-exception-escape)

// Another thread keeps the lock of the dynamic linker, which the crash handler needs.
void abort_while_the_linker_is_locked() {
  std::signal(SIGALRM, SIG_IGN);
  static std::promise<void> locked;
  const auto keep_lock = [](dl_phdr_info*, std::size_t, void*) -> int {
    locked.set_value();
    for (;;) pause();
  };
  std::thread([keep_lock] { dl_iterate_phdr(keep_lock, nullptr); }).detach();
  locked.get_future().wait();
  std::abort();
}

std::string same(const std::string& kind) { return kind; }

int crash(const std::string& kind) {
  int (*volatile no_function)() = nullptr;
  if (kind == "null") return value_at(nullptr);  // null: second
  if (kind == "call") return no_function() + 1;  // NOLINT(clang-analyzer-core.CallAndMessage) call: first
  if (kind == "abort") std::abort();             // abort: first
  if (kind == "locked") abort_while_the_linker_is_locked();
  if (kind == "overflow") return recurse(0);
  if (kind == "terminate") fail_although_noexcept("unexpected");   // terminate: first
  if (kind == "unwind") unwind_into_noexcept();                    // unwind: first
  if (kind == "thread") std::thread([] { std::abort(); }).join();  // thread: first
  return 0;
}

// Prints where the task runs, and which attempt has succeeded.
void wait_at_door(const penstock::Client& client, const std::string& door) {
  const auto attempt = client.submit(
      [](const std::string& name) {
        std::ofstream(name + ".pid") << getpid();
        penstock::wait_at(name);
        return penstock::this_task::attempt();
      },
      door);
  std::cout << "attempt " << attempt.get() << '\n';
}

}  // namespace

int main(int argc, char** argv) {
  penstock::init();
  const std::string kind = argv[1];
  const auto client = argc > 2 ? penstock::Client::connect(argv[2])
                               : penstock::Client::local({.workers = 1, .threads = 2, .dashboard = false});
  if (kind.starts_with('/')) {
    wait_at_door(client, kind);
    return 0;
  }
  const penstock::Door door;
  if (argc > 2 || kind == "thread") door.open();  // no other thread is free, or the culprit is unknown
  const auto innocent = client.submit(penstock::when_open, 1, door.name());
  if (argc > 2 || kind == "thread") innocent.wait();
  const penstock::Stream<std::string> kinds;
  kinds.scatter().map(same).map(crash).gather();
  kinds.emit(kind);
  try {
    kinds.drain();
  } catch (const penstock::WorkerLost& error) {
    std::cout << error.what() << '\n';
  }
  door.open();
  return innocent.get() - 1;
}
