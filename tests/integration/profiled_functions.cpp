#include "tests/integration/profiled_functions.hpp"

#include <dlfcn.h>
#include <poll.h>
#include <pthread.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <climits>
#include <csignal>
#include <cstdint>
#include <ctime>
#include <stdexcept>
#include <string>
#include <vector>

namespace {

std::atomic<std::uint64_t> mixed{1};
std::atomic<int> own_signals{0};

void require(bool is_true, const char* what) {
  if (!is_true) throw std::logic_error(what);
}

[[gnu::always_inline]] inline void inlined_mix(int rounds) {
  std::uint64_t value = mixed;
  for (int i = 0; i < rounds; ++i) value = (value ^ value >> 29) * 0x9e3779b97f4a7c15 + 1;
  mixed = value;
}

[[gnu::noinline]] void slow_helper(int rounds) { inlined_mix(7 * rounds); }

[[gnu::noinline]] void throw_often() {
  for (int i = 0; i < 4000; ++i) {
    try {
      require(mixed == 0, "as planned");
    } catch (const std::logic_error&) {
      ++mixed;
    }
  }
}

[[gnu::noinline]] void allocate_often() {
  std::vector<std::string> texts(100);
  for (std::size_t i = 0; i < 100'000; ++i) std::string(i % 3000, 'x').swap(texts[i % texts.size()]);
  mixed += texts.back().size();
}

[[gnu::noinline]] void load_often() {
  for (int i = 0; i < 50; ++i) {
    void* const library = dlopen("libBrokenLocale.so.1", RTLD_NOW);  // a small part of glibc that nothing else loads
    require(library != nullptr && dlclose(library) == 0, "dlopen");
  }
}

// SA_RESTART restarts neither of these calls.
[[gnu::noinline]] void wait_often() {
  const timespec time{0, 1000};
  for (int i = 0; i < 200; ++i)
    require(nanosleep(&time, nullptr) == 0 && poll(nullptr, 0, i == 0 ? 10 : 0) == 0, "EINTR");
}

[[gnu::noinline]] void start_child() {
  const pid_t child = fork();
  if (child == 0) {
    execl("/bin/sh", "sh", "-c", "i=0; while [ $i -lt 10000 ]; do i=$((i+1)); done", nullptr);
    _exit(1);
  }
  int status = 1;
  require(waitpid(child, &status, 0) == child && status == 0, "the child");
}

[[gnu::noinline]] void recurse(int depth) {
  if (depth == 0) {
    inlined_mix(4'000'000);
  } else {
    recurse(depth - 1);
  }
  ++mixed;
}

// The call frame information of this loop points to no memory.
[[gnu::noinline]] void mislead_unwinder() {
#if defined(__x86_64__) && defined(__GCC_HAVE_DWARF2_CFI_ASM)
  asm volatile(
      "mov $10000000, %%ecx; .cfi_remember_state; .cfi_def_cfa %%rcx, 0; 1: dec %%ecx; jnz 1b; .cfi_restore_state" ::
          : "rcx", "cc");
#endif
}

void* on_small_stack(void*) {
  inlined_mix(60'000'000);
  return nullptr;
}

void start_small_thread() {
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_t thread{};
  auto bytes = static_cast<std::size_t>(PTHREAD_STACK_MIN);
  do {  // the thread_local variables must fit too
    pthread_attr_setstacksize(&attributes, bytes);
    bytes *= 2;
  } while (pthread_create(&thread, &attributes, on_small_stack, nullptr) != 0);
  pthread_attr_destroy(&attributes);
  pthread_join(thread, nullptr);
}

}  // namespace

int score(int element) {
  const int rounds = 50'000 + static_cast<int>(mixed % 50'000);
  slow_helper(rounds);
  [rounds]() __attribute__((noinline)) { inlined_mix(3 * rounds); }
  ();
  return element;
}

int watch_clock(int element) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::milliseconds(2);
  while (std::chrono::steady_clock::now() < end) continue;
  return element;
}

int ask_server(int element) {
  require(poll(nullptr, 0, 30) == 0, "EINTR");
  return element;
}

int reset_handlers(int element) {
  std::signal(SIGURG, SIG_DFL);
  for (int signal = SIGRTMIN; signal <= SIGRTMAX; ++signal) std::signal(signal, SIG_DFL);
  return score(element);
}

int be_difficult(int element) {
  std::signal(SIGURG, [](int) { ++own_signals; });
  throw_often();
  allocate_often();
  load_often();
  wait_often();
  start_child();
  recurse(20'000);
  mislead_unwinder();
  if (element % 4 == 0) start_small_thread();
  require(own_signals == 0, "a signal for the program's handler");
  for (const int signal : {SIGPROF, SIGURG, SIGRTMAX - 2}) raise(signal);
  require(own_signals.exchange(0) == 3, "the program's handler");
  return element;
}

void handle_signals() {
  for (const int signal : {SIGPROF, SIGRTMAX - 2}) std::signal(signal, [](int) { ++own_signals; });
}
