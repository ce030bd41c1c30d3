// Handles the signals of a crash, such as SIGSEGV, in a worker process. It writes the stack into shared memory, so that
// the supervisor can tell the user where the task has crashed.
#include "worker/crash/crash_handler.hpp"

#include <dlfcn.h>
#include <pthread.h>
#include <sys/mman.h>
#include <ucontext.h>
#include <unistd.h>
#include <unwind.h>

#include <atomic>
#include <csignal>
#include <ctime>
#include <optional>
#include <string>
#include <utility>

#include "penstock/detail/fork.hpp"
#include "penstock/detail/tasks/module.hpp"
#include "penstock/detail/tasks/task_context.hpp"

// NOLINTNEXTLINE: the sanitizers have chosen this name
extern "C" [[gnu::weak]] void __sanitizer_set_death_callback(void (*callback)());

namespace penstock::worker {
namespace {

// The size of the separate stack on which the handler runs.
constexpr std::size_t kCrashStackBytes = std::size_t{128} << 10;
// An access below this address counts as the use of a null pointer.
constexpr std::uintptr_t kNullPage = 4096;
constexpr unsigned kMostWalkedFrames = 10'000;  // a stack that has overflowed may have millions
constexpr unsigned kRecordingSeconds = 10;      // in case the crash has left a lock of the dynamic linker locked

// These variables are written before the handler is installed.
CrashRecord* crash_record = nullptr;
pid_t crash_owner = 0;
std::optional<timer_t> recording_timer;  // sends SIGKILL, because the program may handle or block any other signal

// The first thread that has crashed, or 0. Only that thread writes the record.
std::atomic<pid_t> crashing_thread{0};
// CrashStack sets these two: the value for CrashRecord::thread, and the lowest address of the thread's stack.
constinit thread_local std::uint32_t thread_of_tasks = 0;
constinit thread_local std::uintptr_t stack_limit = 0;

// Returns the index of a module (the program or a shared library) in the record, and adds it if it is new. `bases` has
// the load addresses of the modules in the record.
std::uint32_t note_module(CrashRecord& record, const detail::ModuleView& module,
                          std::array<std::uintptr_t, CrashRecord::kMaxModules>& bases) {
  for (std::uint32_t i = 0; i < record.module_count; ++i) {
    if (bases[i] == module.base) return i;
  }
  if (record.module_count == CrashRecord::kMaxModules) return CrashRecord::kNoModule;
  bases[record.module_count] = module.base;
  CrashRecord::Module& added = record.modules[record.module_count];
  added.build_id.assign(module.build_id);
  added.path.assign(module.path);
  // The dynamic linker gives the program itself no path.
  if (module.path.empty()) {
    added.path.size = static_cast<std::uint32_t>(
        std::max<ssize_t>(readlink("/proc/self/exe", added.path.bytes.data(), added.path.bytes.size()), 0));
  }
  return record.module_count++;
}

// Writes the frames of a crashed thread into the record. It runs in the signal handler, so it allocates nothing.
struct StackWalk {
  CrashRecord& record;
  std::array<std::uintptr_t, CrashRecord::kMaxModules> bases{};
  std::uintptr_t last = 0;
  unsigned walked = 0;

  // Writes each frame at once, because a damaged stack may end the walk with another signal.
  _Unwind_Reason_Code visit(_Unwind_Context* context) {
    int is_interrupted = 0;
    const std::uintptr_t next = _Unwind_GetIPInfo(context, &is_interrupted);
    if (walked == 0 && is_interrupted == 0) return _URC_NO_REASON;  // a frame of this handler
    if (next == 0 || ++walked > kMostWalkedFrames) return _URC_END_OF_STACK;
    // A return address points after the call, which may be in the next line. The same address again is a recursion.
    const std::uintptr_t address = is_interrupted != 0 ? next : next - 1;
    if (std::exchange(last, address) == address) {
      ++record.frames[record.frame_count - 1].calls;
      return _URC_NO_REASON;
    }
    if (record.frame_count == CrashRecord::kMaxFrames) return _URC_END_OF_STACK;
    const auto module = detail::view_module_of(address);
    record.frames[record.frame_count] = {address - (module ? module->base : 0),
                                         module ? note_module(record, *module, bases) : CrashRecord::kNoModule, 1};
    ++record.frame_count;
    return _URC_NO_REASON;
  }
};

void walk_stack(CrashRecord& record) {
  StackWalk walk{record};
  _Unwind_Backtrace([](_Unwind_Context* context, void* same) { return static_cast<StackWalk*>(same)->visit(context); },
                    &walk);
}

// After a call through a bad pointer, there is no code at the program counter. The walk then begins in the caller.
void walk_stack_of(CrashRecord& record, ucontext_t& context, std::uintptr_t bad_address) {
  const mcontext_t before = context.uc_mcontext;
#if defined(__x86_64__)
  greg_t* const registers = context.uc_mcontext.gregs;
  if (static_cast<std::uintptr_t>(registers[REG_RIP]) == bad_address) {
    registers[REG_RIP] = *reinterpret_cast<const greg_t*>(registers[REG_RSP]) - 1;
    registers[REG_RSP] += sizeof(greg_t);
  }
#elif defined(__aarch64__)
  if (context.uc_mcontext.pc == bad_address) context.uc_mcontext.pc = context.uc_mcontext.regs[30] - 4;
#endif
  walk_stack(record);
  context.uc_mcontext = before;
}

// Guesses the cause from the address. An access just below the thread's stack is an overflow.
CrashRecord::Cause cause_of(std::uintptr_t bad_address) {
  constexpr std::uintptr_t kLargeFrame = std::size_t{1} << 20;
  if (bad_address < kNullPage) return CrashRecord::Cause::kNullPointer;
  const bool is_below_stack =
      stack_limit != 0 && bad_address < stack_limit + kNullPage && bad_address + kLargeFrame > stack_limit;
  return is_below_stack ? CrashRecord::Cause::kStackOverflow : CrashRecord::Cause::kUnknown;
}

// Kills the process after so many seconds. 0 seconds stop the timer.
void limit_recording(unsigned seconds) {
  const itimerspec time{{}, {seconds, 0}};
  if (recording_timer) timer_settime(*recording_timer, 0, &time, nullptr);
}

void record_crash(CrashRecord& record, int signal, const siginfo_t& info, ucontext_t& context) {
  const bool has_address = signal == SIGSEGV && (info.si_code == SEGV_MAPERR || info.si_code == SEGV_ACCERR);
  const auto address = has_address ? reinterpret_cast<std::uintptr_t>(info.si_addr) : ~std::uintptr_t{0};
  record.cause = has_address ? cause_of(address) : CrashRecord::Cause::kUnknown;
  record.thread = thread_of_tasks;
  record.signal = signal;
  if (const std::string* const function = detail::running_function()) record.function.assign(*function);
  limit_recording(kRecordingSeconds);
  walk_stack_of(record, context, address);
  limit_recording(0);
}

// Records the crash, and then lets the signal kill the process. A positive si_code means that the kernel has sent the
// signal for a fault. SI_TKILL from this process means raise() or abort().
void handle_crash(int signal, siginfo_t* info, void* context) {
  const bool is_own_fault = info->si_code > 0 || (info->si_code == SI_TKILL && info->si_pid == getpid());
  if (getpid() == crash_owner && is_own_fault) {  // not a child of a task, and not `kill -SEGV`
    if (pid_t first = 0; crashing_thread.compare_exchange_strong(first, detail::kernel_thread_id())) {
      record_crash(*crash_record, signal, *info, *static_cast<ucontext_t*>(context));
    } else if (first != detail::kernel_thread_id()) {
      sleep(kRecordingSeconds);  // the first thread ends the process
    }
  }
  std::signal(signal, SIG_DFL);
  // A faulty instruction runs again when this function returns, so that a core dump has its address.
  if (info->si_code <= 0 || signal == SIGTRAP) raise(signal);
}

// Records on which thread a sanitizer has found an error. A sanitizer ends the process without a signal and without
// exit(), so the tasks of all threads would otherwise be blamed. This runs early, so that a callback that the program
// sets replaces this one.
[[gnu::constructor(101)]] void record_exits_of_sanitizers() {
  if (__sanitizer_set_death_callback == nullptr) return;
  const auto record = [] {
    if (crash_owner == getpid()) record_exit();
  };
  __sanitizer_set_death_callback(record);
  // With g++, UBSan is a second library, which has its own callback.
  if (void* const ubsan = dlopen("libubsan.so.1", RTLD_LAZY | RTLD_NOLOAD)) {
    void* const set = dlsym(ubsan, "__sanitizer_set_death_callback");
    if (set != nullptr) reinterpret_cast<decltype(&__sanitizer_set_death_callback)>(set)(record);
    dlclose(ubsan);
  }
}

}  // namespace

void record_crashes(CrashRecord& record) {
  crash_record = &record;
  crash_owner = getpid();
  sigevent event{};
  event.sigev_notify = SIGEV_SIGNAL;
  event.sigev_signo = SIGKILL;
  if (timer_t timer{}; timer_create(CLOCK_MONOTONIC, &event, &timer) == 0) recording_timer = timer;
  _Unwind_Backtrace([](_Unwind_Context*, void*) { return _URC_END_OF_STACK; }, nullptr);  // initialises the unwinder
  struct sigaction action {};
  action.sa_sigaction = handle_crash;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK;
  for (const int signal : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGABRT}) {
    struct sigaction before {};
    if (sigaction(signal, nullptr, &before) == 0 && before.sa_handler == SIG_DFL) sigaction(signal, &action, nullptr);
  }
}

void record_exit() {
  if (crash_record != nullptr && crashing_thread == 0) crash_record->thread = thread_of_tasks;
}

CrashStack::CrashStack(std::uint32_t thread) {
  if (crash_record == nullptr) return;
  thread_of_tasks = thread + 1;
  if (pthread_attr_t attributes; pthread_getattr_np(pthread_self(), &attributes) == 0) {
    void* lowest = nullptr;
    std::size_t size = 0;
    pthread_attr_getstack(&attributes, &lowest, &size);
    pthread_attr_destroy(&attributes);
    stack_limit = reinterpret_cast<std::uintptr_t>(lowest);
  }
  stack_t stack{};
  if (sigaltstack(nullptr, &stack) != 0 || (stack.ss_flags & SS_DISABLE) == 0) return;  // a sanitizer has made one
  void* const memory =
      mmap(nullptr, kCrashStackBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
  if (memory == MAP_FAILED) return;
  memory_ = memory;
  stack = {memory, 0, kCrashStackBytes};
  sigaltstack(&stack, nullptr);
}

CrashStack::~CrashStack() {
  if (memory_ == nullptr) return;
  const stack_t none{nullptr, SS_DISABLE, 0};
  sigaltstack(&none, nullptr);
  munmap(memory_, kCrashStackBytes);
}

}  // namespace penstock::worker
