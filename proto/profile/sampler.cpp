// Copies the stacks of this process's threads at regular times, so that a profile can show where they spend their time.
//
// Each sampled thread has a timer and a Mailbox. The timer's signal carries the index of the mailbox, and the handler
// copies the thread's stack into it. take_running() empties the mailboxes. In the error texts of this file, "it" is the
// profiled process.
#include "proto/profile/sampler.hpp"

#include <fcntl.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <ucontext.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cinttypes>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <set>
#include <stdexcept>
#include <thread>

#include "penstock/detail/fork.hpp"
#include "proto/profile/part.hpp"

namespace penstock::proto_profile {
namespace {

constexpr std::size_t kMostSampledThreads = 1024;
constexpr std::uintptr_t kRedZone = 128;  // a function may keep registers below its stack pointer

// Passes one stack from the signal handler to the sampler. The state says which of them may use the other members: the
// handler in kFilling, and the sampler in kReading. A mailbox in kClosed belongs to no thread.
struct Mailbox {
  enum State { kClosed, kEmpty, kFilling, kFull, kReading };
  std::atomic<State> state{kClosed};
  std::atomic<pid_t> thread{0};
  std::atomic<std::uint64_t> samples{0};  // the samples since it was emptied, which all count for its stack
  std::atomic<std::uint64_t> random{0};   // the state of a generator that the handler can use
  const OwnMemory* memory = nullptr;
  WorkOffsets offsets;
  std::uintptr_t anchor = 0;  // an address above the thread's stack: see anchor_of()
  StackCopy* copy = nullptr;
  ThreadWork work;
};

// The mailboxes and the handler are never removed, because a signal may arrive after the end of its timer.
constinit std::array<Mailbox, kMostSampledThreads> mailboxes;

// Copies the thread's stack from its stack pointer upwards. A stack that is too large loses its outermost calls.
void copy_stack(const Mailbox& of, StackCopy& copy) {
  copy.begin = copy.registers[StackCopy::kStackPointer] - kRedZone;
  const std::size_t size = std::min<std::size_t>(of.anchor - copy.begin, StackCopy::kMostBytes);
  copy.size = of.memory->read(copy.begin, copy.bytes.data(), size);
}

// kOldestLinux is the first version with CONFIG_POSIX_CPU_TIMERS_TASK_WORK, which raises a timer's signal only on the
// way back to user code. On older versions, the signal could interrupt a system call of the program.
#if defined(__x86_64__)
constexpr std::pair kOldestLinux{5, 10};

void copy_registers(const mcontext_t& from, StackCopy& to) {
  static constexpr std::array kOrder{REG_RAX, REG_RDX, REG_RCX, REG_RBX, REG_RSI, REG_RDI, REG_RBP, REG_RSP, REG_R8,
                                     REG_R9,  REG_R10, REG_R11, REG_R12, REG_R13, REG_R14, REG_R15, REG_RIP};
  for (std::size_t i = 0; i < kOrder.size(); ++i) to.registers[i] = static_cast<std::uint64_t>(from.gregs[kOrder[i]]);
  to.pc = to.registers.back();
}
#elif defined(__aarch64__)
constexpr std::pair kOldestLinux{5, 16};

void copy_registers(const mcontext_t& from, StackCopy& to) {
  for (std::size_t i = 0; i < StackCopy::kStackPointer; ++i) to.registers[i] = from.regs[i];
  to.registers[StackCopy::kStackPointer] = from.sp;
  to.pc = from.pc;
}
#else
constexpr std::pair kOldestLinux{INT32_MAX, 0};

void copy_registers(const mcontext_t&, StackCopy&) {}
#endif

// The signal handler. It copies the registers and the stack of its thread into that thread's mailbox.
void fill_mailbox(int, siginfo_t* info, void* context) {
  const auto index = static_cast<std::size_t>(info->si_value.sival_int);
  if (info->si_code != SI_TIMER || index >= mailboxes.size()) return;
  Mailbox& box = mailboxes[index];
  if (box.thread != detail::kernel_thread_id()) return;
  // `si_overrun` counts the periods that have passed while this signal was pending.
  const std::uint64_t added = 1 + static_cast<std::uint64_t>(info->si_overrun);
  const std::uint64_t samples = box.samples += added;
  // A full mailbox is overwritten at random, so that each sample has the same chance to stay. Always keeping the first
  // one would favour the beginnings of tasks.
  // The generator is a linear congruential one, because the handler must not call library functions that lock.
  box.random = box.random * 6364136223846793005U + 1442695040888963407U;
  auto state = box.state.load();
  const bool stays = state == Mailbox::kEmpty || (state == Mailbox::kFull && (box.random >> 33) % samples < added);
  if (!stays || !box.state.compare_exchange_strong(state, Mailbox::kFilling)) return;
  const int error = errno;
  box.copy->waits = false;
  copy_registers(static_cast<const ucontext_t*>(context)->uc_mcontext, *box.copy);
  copy_stack(box, *box.copy);
  box.work = box.offsets.read(*box.memory, box.anchor);
  errno = error;
  box.state = Mailbox::kFull;
}

// Installs the handler for a signal that the program does not use, and returns that signal. It skips the last two
// real-time signals, because Valgrind and the end of a worker use them.
int install_handler() {
  struct sigaction action {};
  action.sa_sigaction = fill_mailbox;
  action.sa_flags = SA_SIGINFO | SA_RESTART | SA_ONSTACK;
  sigfillset(&action.sa_mask);
  const auto take = [&](int signal) {
    struct sigaction before {};
    sigaction(signal, nullptr, &before);
    const bool is_free = before.sa_handler == SIG_DFL || before.sa_sigaction == fill_mailbox;
    return is_free && sigaction(signal, &action, nullptr) == 0;
  };
  if (take(SIGURG)) return SIGURG;  // it is ignored by default, so the program survives if it resets all handlers
  for (int signal = SIGRTMAX - 2; signal >= SIGRTMIN; --signal) {
    if (take(signal)) return signal;
  }
  throw std::runtime_error("it uses all real-time signals. Leave one of them free");
}

bool has_safe_timers() {
  utsname system{};
  std::pair version{0, 0};
  return uname(&system) == 0 && std::sscanf(system.release, "%d.%d", &version.first, &version.second) == 2 &&
         version >= kOldestLinux;
}

// Returns the CPU clock of a thread, like pthread_getcpuclockid(), which needs a pthread_t.
clockid_t cpu_clock_of(pid_t thread) {
  // Linux encodes such a clock as the inverted id of the thread, followed by three bits for the kind of clock.
  constexpr unsigned kRunTimeOfThread = 6;
  return static_cast<clockid_t>(~static_cast<unsigned>(thread) << 3 | kRunTimeOfThread);
}

std::pair<time_t, long> cpu_time_of(pid_t thread) {
  timespec time{};
  clock_gettime(cpu_clock_of(thread), &time);
  return {time.tv_sec, time.tv_nsec};
}

// Reads a file of the thread in /proc. Returns an empty text if the thread has ended.
std::string thread_file(pid_t thread, const char* name) {
  const int file = open(("/proc/self/task/" + std::to_string(thread) + "/" + name).c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return "";
  std::array<char, 8192> bytes;
  const ssize_t size = read(file, bytes.data(), bytes.size());
  close(file);
  return {bytes.data(), static_cast<std::size_t>(std::max<ssize_t>(size, 0))};
}

// Reads the stack pointer and the program counter of a waiting thread. Returns false if it runs. The file says
// "running", or ends with these two numbers.
bool read_wait(pid_t thread, StackCopy& to) {
  const std::string text = thread_file(thread, "syscall");
  const std::size_t last_two = text.rfind(' ', text.rfind(' ') - 1);
  to.waits = true;
  return last_two != std::string::npos &&
         std::sscanf(&text[last_two], "%" SCNx64 "%" SCNx64, &to.registers[StackCopy::kStackPointer], &to.pc) == 2;
}

// Returns whether the thread's signal mask has the signal. It also returns true if the mask cannot be read.
bool blocks_signal(pid_t thread, int signal) {
  const std::string status = thread_file(thread, "status");
  const std::size_t at = status.find("SigBlk:");
  std::uint64_t blocked = 0;
  return at == std::string::npos || std::sscanf(&status[at], "SigBlk: %" SCNx64, &blocked) != 1 ||
         (blocked >> (signal - 1) & 1) != 0;
}

}  // namespace

Sampler::Sampler(const WorkOffsets& offsets) : offsets_(offsets) {
  if (!has_safe_timers()) throw std::runtime_error("profiles need Linux 5.10 on x86-64, or Linux 5.16 on ARM64");
  if (!memory_.is_open())
    throw std::runtime_error("it cannot open /proc/self/mem, for example because it has changed its user");
  if (anchor_of(detail::kernel_thread_id()) == 0)
    throw std::runtime_error("its sandbox refuses the system call get_robust_list");
  if (offsets != WorkOffsets::of_this_thread())
    throw std::runtime_error("it has loaded Penstock with dlopen(). Link Penstock into the program");
  signal_ = install_handler();
}

Sampler::~Sampler() {
  for (const auto& [id, thread] : threads_) release(thread);
}

// Deletes the thread's timer and closes its mailbox. It waits for a handler that is filling the mailbox.
void Sampler::release(const Thread& thread) {
  if (thread.timer) timer_delete(*thread.timer);
  Mailbox& box = mailboxes[thread.mailbox];
  box.thread = 0;
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds(1))) {
    auto state = box.state.load();
    if (state != Mailbox::kFilling && box.state.compare_exchange_strong(state, Mailbox::kClosed)) return;
  }
}

std::string Sampler::find_threads() {
  struct sigaction action {};
  if (sigaction(signal_, nullptr, &action) != 0 || action.sa_sigaction != fill_mailbox)
    throw std::runtime_error("it has replaced the handler of the profile's signal. Try again");
  std::set<pid_t> ids;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/task"))
    ids.insert(std::stoi(entry.path().filename()));
  if (!ids.contains(detail::kernel_thread_id()))
    throw std::runtime_error("its /proc belongs to another namespace of process ids");
  std::erase_if(threads_, [&](const auto& each) {
    if (!ids.contains(each.first)) release(each.second);
    return !ids.contains(each.first);
  });
  std::string problem;
  for (const pid_t id : ids) {
    if (std::string why = add(id); !why.empty()) problem = std::move(why);
  }
  return problem;
}

std::string Sampler::add(pid_t id) {
  // A known thread without a timer gets another try, because it may have unblocked the signal.
  if (const auto known = threads_.find(id); known != threads_.end())
    return known->second.timer ? "" : start_timer(id, known->second);
  const std::uintptr_t anchor = anchor_of(id);
  if (anchor == 0 || thread_file(id, "comm").starts_with(kProfileThread)) return "";
  // Give the thread a free mailbox. Its state is set last, so that the handler sees only a complete one.
  std::size_t index = 0;
  while (index < mailboxes.size() && mailboxes[index].state != Mailbox::kClosed) ++index;
  if (index == mailboxes.size()) return "it has more than " + std::to_string(kMostSampledThreads) + " threads";
  Thread& thread = threads_[id] = Thread{index, std::nullopt, std::unique_ptr<StackCopy>(new StackCopy)};
  Mailbox& box = mailboxes[index];
  box.memory = &memory_;
  box.offsets = offsets_;
  box.anchor = anchor;
  box.copy = thread.copy.get();
  box.samples = 0;
  box.thread = id;
  box.state = Mailbox::kEmpty;
  return start_timer(id, thread);
}

std::string Sampler::start_timer(pid_t id, Thread& thread) const {
  // A thread that blocks the signal gets no timer. Otherwise sigwait() or ppoll() could get the signal later.
  if (blocks_signal(id, signal_)) {
    const ThreadWork work = offsets_.read(memory_, mailboxes[thread.mailbox].anchor);
    const bool matters = work.task.plan != 0 || work.meter != nullptr;
    return matters ? "a thread has blocked signal " + std::to_string(signal_) + ", so its CPU time is missing" : "";
  }
  sigevent event{};
  event.sigev_notify = SIGEV_THREAD_ID;
  event.sigev_signo = signal_;
  event.sigev_value.sival_int = static_cast<int>(thread.mailbox);
  event._sigev_un._tid = id;
  timer_t timer{};
  if (timer_create(cpu_clock_of(id), &event, &timer) != 0)
    // EINVAL means that the thread has just ended, which is no problem.
    return errno == EINVAL ? "" : "it cannot create a timer for each thread. Check `ulimit -i`";
  thread.timer = timer;
  constexpr timespec kEach{0, std::chrono::nanoseconds(kSamplePeriod).count()};
  const itimerspec times{kEach, kEach};
  timer_settime(timer, 0, &times, nullptr);
  return "";
}

void Sampler::take_running(const Take& take) {
  for (const auto& [id, thread] : threads_) {
    Mailbox& box = mailboxes[thread.mailbox];
    if (auto full = Mailbox::kFull; !box.state.compare_exchange_strong(full, Mailbox::kReading)) continue;
    take(box.work, *box.copy, box.samples.exchange(0));
    box.state = Mailbox::kEmpty;
  }
}

void Sampler::take_waiting(const Wants& wants, const Take& take, std::uint64_t samples) {
  for (const auto& [id, thread] : threads_) {
    const Mailbox& box = mailboxes[thread.mailbox];
    if (!wants(offsets_.read(memory_, box.anchor))) continue;
    // The thread may wake up during the copy, which would make the copy inconsistent. Its CPU time reveals that.
    const auto before = cpu_time_of(id);
    if (!read_wait(id, *waiting_)) continue;
    copy_stack(box, *waiting_);
    const ThreadWork work = offsets_.read(memory_, box.anchor);
    if (cpu_time_of(id) == before && wants(work)) take(work, *waiting_, samples);  // it has not run meanwhile
  }
}

}  // namespace penstock::proto_profile
