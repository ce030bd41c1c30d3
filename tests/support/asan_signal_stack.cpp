// Shows a false report of AddressSanitizer, without Penstock. The signal handler of the profiler avoids it.
//
//   clang++-16 -fsanitize=address -g tests/support/asan_signal_stack.cpp -o build/fault && build/fault
//
// AddressSanitizer keeps local variables on a "fake stack". After an exception, the next function that needs such a frame
// frees all frames of lower stack addresses, which it takes for unwound ones. If that function is a signal handler on an
// alternate stack at a higher address, it frees the frames of running functions. The project of the sanitizers knows this
// as its issue 1561. With -DEXEMPT the handler needs no such frame, and nothing is reported.
#include <sys/mman.h>

#include <csignal>
#include <cstddef>
#include <cstdio>
#include <thread>

namespace {

void count(int* number) { ++*number; }

void use_frame() {
  int calls = 0;
  count(&calls);
}

#ifdef EXEMPT
[[gnu::no_sanitize_address]]
#endif
void handle(int /*signal*/) {
  int signals = 0;
  count(&signals);
}

void work(const stack_t& alternate) {
  static stack_t before;
  sigaltstack(&alternate, &before);
  int steps = 0;
  try {
    throw 1;
  } catch (int) {
    static_cast<void>(std::raise(SIGUSR1));
  }
  for (int i = 0; i < 100'000; ++i) use_frame();  // one of these calls gets the freed frame
  count(&steps);  // AddressSanitizer reports a stack-use-after-return here, although work() is running.
  sigaltstack(&before, nullptr);
}

}  // namespace

int main() {
  // Linux maps memory from the top down, so the stack of the later thread has a lower address.
  constexpr std::size_t kBytes = std::size_t{64} << 20;
  stack_t alternate{};
  alternate.ss_sp = mmap(nullptr, kBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  alternate.ss_size = kBytes;
  struct sigaction action {};
  action.sa_handler = handle;
  action.sa_flags = SA_ONSTACK;
  sigaction(SIGUSR1, &action, nullptr);
  std::thread(work, alternate).join();
  std::puts("no report");
}
