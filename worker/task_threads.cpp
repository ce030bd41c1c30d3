// Starts the threads for tasks with a stack as large as that of a main thread. It also halts them with a signal before
// the process exits, so that no task uses an object that exit() has destroyed.
#include "worker/task_threads.hpp"

#include <pthread.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <fstream>
#include <memory>
#include <set>
#include <system_error>
#include <thread>
#include <utility>

#include "penstock/detail/fork.hpp"
#include "penstock/detail/mutex.hpp"

namespace penstock::worker {
namespace {

// The stack of a thread cannot grow, and glibc gives it only 2 MiB after `ulimit -s unlimited`. Unused pages of a stack
// take no memory, but some systems limit the address space.
constexpr std::size_t kLeastStack = std::size_t{8} << 20;
constexpr std::size_t kUnlimitedStack = std::size_t{1} << 30;
constexpr std::size_t kUnlimitedStackInLimitedSpace = std::size_t{32} << 20;

constexpr std::chrono::seconds kHaltTimeout{1};  // for a thread to handle the signal
// halt_task_threads() checks the threads this often.
constexpr std::chrono::milliseconds kBetweenLooks{2};

rlim_t soft_limit(int resource) {
  rlimit limit{};
  return getrlimit(resource, &limit) == 0 ? limit.rlim_cur : RLIM_INFINITY;
}

bool is_address_space_limited() {
  constexpr int kNeverOvercommit = 2;
  int mode = 0;
  std::ifstream("/proc/sys/vm/overcommit_memory") >> mode;
  return mode == kNeverOvercommit || soft_limit(RLIMIT_AS) != RLIM_INFINITY || soft_limit(RLIMIT_DATA) != RLIM_INFINITY;
}

std::size_t stack_bytes() {
  const rlim_t limit = soft_limit(RLIMIT_STACK);
  if (limit != RLIM_INFINITY) return std::max<std::size_t>(limit, kLeastStack);
  return is_address_space_limited() ? kUnlimitedStackInLimitedSpace : kUnlimitedStack;
}

// Since Linux 6.17, each process has a hash table for its sleeping threads, whose size follows the number of CPUs. With
// far more threads than CPUs, waking one of them searches a long list. Older kernels refuse these calls.
constexpr std::size_t kManyThreads = 128;

void enlarge_futex_table() {
  constexpr int kFutexHash = 78;  // PR_FUTEX_HASH and its operations, which older headers lack
  constexpr unsigned long kSetSlots = 1;
  constexpr unsigned long kGetSlots = 2;
  constexpr unsigned long kSlots = 4096;
  const int slots = prctl(kFutexHash, kGetSlots, 0UL, 0UL, 0UL);  // 0: the program has chosen the system's table
  if (slots > 0 && std::cmp_less(slots, kSlots)) prctl(kFutexHash, kSetSlots, kSlots, 0UL, 0UL);
}

// One thread for tasks, as halt_task_threads() sees it.
struct TaskThread {
  std::function<void()> run;
  std::function<void()> ended;
  pthread_t id{};
  std::atomic<bool> is_in_task{false};
  std::atomic<bool> is_halted{false};
  bool was_signalled = false;
};

struct TaskThreads {
  detail::Mutex mutex;
  std::set<TaskThread*> all PENSTOCK_GUARDED_BY(mutex);
};

// The list is never destroyed, because it is needed during exit().
TaskThreads& task_threads() {
  static auto* const threads = new TaskThreads;
  return *threads;
}

constinit thread_local TaskThread* own_thread = nullptr;
constinit std::atomic<void (*)()> exit_handler{nullptr};

// Registers its thread, and notices when a task calls exit(). It is the first thread_local object of the thread, so it
// is destroyed last: at the end of the thread, or by exit().
class ThreadLife {
 public:
  explicit ThreadLife(TaskThread* thread) {
    own_thread = thread;
    thread->id = pthread_self();
    bool are_many = false;
    {
      const detail::MutexLock lock(task_threads().mutex);
      task_threads().all.insert(thread);
      are_many = task_threads().all.size() == kManyThreads;
    }
    if (are_many) enlarge_futex_table();
  }
  ThreadLife(const ThreadLife&) = delete;
  ThreadLife& operator=(const ThreadLife&) = delete;
  ~ThreadLife() {
    if (detail::cluster_stayed_in_parent()) return;  // a child of a task exits
    // In the middle of a task, only exit() runs this destructor. Otherwise the thread ends normally.
    if (own_thread->is_in_task) {
      if (const auto handler = exit_handler.load()) handler();
      return;
    }
    {
      const detail::MutexLock lock(task_threads().mutex);
      task_threads().all.erase(own_thread);
    }
    const std::unique_ptr<TaskThread> thread(std::exchange(own_thread, nullptr));
    thread->ended();
  }
};

void* run_task_thread(void* thread) {
  static thread_local const ThreadLife life(static_cast<TaskThread*>(thread));
  // The function is moved out, so that its captures are destroyed when it returns.
  std::exchange(own_thread->run, nullptr)();
  return nullptr;
}

// Handles halt_signal(). It halts its thread by never returning.
void sleep_until_exit(int) {
  if (own_thread == nullptr) return;
  own_thread->is_halted = true;
  while (true) pause();
}

int halt_signal() { return SIGRTMAX - 1; }  // Valgrind uses the last one

}  // namespace

void start_task_thread(std::function<void()> run, std::function<void()> ended) {
  auto thread = std::make_unique<TaskThread>();
  thread->run = std::move(run);
  thread->ended = std::move(ended);
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
  std::size_t usual = 0;  // the default stack size, which the program may have raised
  pthread_attr_getstacksize(&attributes, &usual);
  // If the system has no room for the stack, this tries again with half of the size.
  int error = EAGAIN;
  for (std::size_t bytes = std::max(stack_bytes(), usual); error == EAGAIN && bytes >= kLeastStack; bytes /= 2) {
    pthread_attr_setstacksize(&attributes, bytes);
    pthread_t id{};
    error = pthread_create(&id, &attributes, run_task_thread, thread.get());
  }
  pthread_attr_destroy(&attributes);
  if (error != 0) throw std::system_error(error, std::generic_category(), "cannot start a thread for tasks");
  static_cast<void>(thread.release());  // its ThreadLife deletes the object
}

void note_in_task(bool is_in_task) { own_thread->is_in_task.store(is_in_task, std::memory_order_relaxed); }

void on_exit_in_task(void (*handler)()) { exit_handler = handler; }

Halted halt_task_threads(std::chrono::steady_clock::time_point deadline) {
  struct sigaction action {};
  action.sa_handler = sleep_until_exit;
  sigfillset(&action.sa_mask);
  sigaction(halt_signal(), &action, nullptr);
  // Each round signals the threads that are due, and finds the worst state of any thread. Threads that have ended are
  // no longer in the list. kFailed is final only kHaltTimeout after the deadline.
  for (;; std::this_thread::sleep_for(kBetweenLooks)) {
    const auto now = std::chrono::steady_clock::now();
    Halted halted = Halted::kNone;
    const detail::MutexLock lock(task_threads().mutex);
    for (TaskThread* thread : task_threads().all) {
      if (thread == own_thread) continue;
      halted = std::max(halted, thread->is_halted ? Halted::kSome : Halted::kFailed);
      const bool is_due = thread->is_in_task || now >= deadline;
      if (is_due && !std::exchange(thread->was_signalled, true)) pthread_kill(thread->id, halt_signal());
    }
    if (halted != Halted::kFailed || now >= deadline + kHaltTimeout) return halted;
  }
}

}  // namespace penstock::worker
