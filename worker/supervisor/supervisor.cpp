#include "worker/supervisor/supervisor.hpp"

#include <poll.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include <grpcpp/grpcpp.h>
#include <spdlog/fmt/fmt.h>

#include <penstock/detail/check.hpp>
#include <penstock/log.hpp>

#include "cluster.grpc.pb.h"
#include "proto/awake_clock.hpp"
#include "proto/link/token.hpp"
#include "proto/printable.hpp"
#include "proto/resources.hpp"
#include "worker/crash/crash_text.hpp"
#include "worker/log.hpp"
#include "worker/process.hpp"
#include "worker/process_end.hpp"
#include "worker/supervisor/child_start.hpp"
#include "worker/supervisor/line_tail.hpp"
#include "worker/supervisor/own_processes.hpp"
#include "worker/supervisor/preload.hpp"
#include "worker/system/black_box.hpp"
#include "worker/system/devices.hpp"
#include "worker/system/environment.hpp"
#include "worker/system/library_threads.hpp"
#include "worker/system/order_channel.hpp"
#include "worker/system/process_stat.hpp"
#include "worker/worker_parts.hpp"

namespace penstock::worker {
namespace {

// How often the memory is checked. Without pidfds, this loop also has to check often whether the child still runs.
constexpr std::chrono::milliseconds kTick{1000};
constexpr std::chrono::milliseconds kTickWithoutPidfd{20};

// The child's grace period is shorter than ours, so that it can tell the scheduler that it leaves.
constexpr std::chrono::milliseconds kChildMargin{200};

// The time after the grace period for a worker to begin with its destructors, even on a busy machine.
constexpr std::chrono::milliseconds kTimeToBeginExit{1500};

// The time for a child to kill itself, if this process may not signal it.
constexpr std::chrono::seconds kKillOrderTimeout{3};

// The time for reporting a child that had to be killed while it was leaving.
constexpr std::chrono::milliseconds kLastReport{300};

constexpr std::chrono::milliseconds kPauseAfterDistrust{3000};

constexpr double kMemoryTolerance = 1.2;

}  // namespace

void SupervisorOptions::take_share_of_units(unsigned worker, unsigned workers) {
  const std::optional<std::string> visible = visible_devices();
  if (worker == 0 && visible && names_other_gpus(settings.resources, *visible)) {
    log().warn(
        "the resources \"{0}\" name a GPU that is not in {1}={2}, so the workers may use the GPU of another job. To "
        "use "
        "the listed ones, write \"gpu=[${1}]\"",
        proto_text::printable(settings.resources), kVisibleDevices, proto_text::printable(*visible));
  }
  has_gpu_units = !device_variables(settings.resources, false).empty();
  settings.resources = proto_resources::share_of_worker(settings.resources, worker, workers);
}

// The current child and its state.
struct Supervisor::Life {
  Life(std::unique_ptr<ChildProcess> spawned, BlackBox& recorder, OrderReceiver& channel, const std::string& name)
      : process(std::move(spawned)),
        black_box(recorder),
        orders(channel),
        log_tail([name](std::string_view line) { detail::forward_log(name, line); }) {}

  // Returns the exit code if the worker has decided to exit, and nothing if it crashed or a task called exit().
  std::optional<int> own_exit_code() const {
    // A program that has made no such promise has not become a worker.
    return black_box.announces_exit() ? black_box.announced_exit() : death->exit_code;
  }

  // Leaves out the pauses of the supervisor, because the child has probably paused too.
  Clock::time_point now() {
    awake.advance(Clock::now(), 2 * kTick);
    return awake.now();
  }

  // Returns a copy, because processes that the child has forked can still write to the black box.
  std::unique_ptr<const CrashRecord> crash() const {
    const CrashRecord& record = black_box.crash();
    return death->signal != 0 && record.signal != 0 && !killed ? std::make_unique<CrashRecord>(record) : nullptr;
  }

  // The thread that has crashed, called exit() or failed a sanitizer's check, if it is known and was running a task.
  std::optional<std::uint32_t> fatal_thread() const {
    const CrashRecord& record = black_box.crash();
    const std::uint32_t thread = record.thread;
    const bool is_cause = !killed && (death->signal != 0) == (record.signal != 0);
    return is_cause && thread > 0 && black_box.running_on(thread - 1) ? std::optional(thread - 1) : std::nullopt;
  }

  std::unique_ptr<ChildProcess> process;
  BlackBox& black_box;
  OrderReceiver& orders;
  LineTail log_tail;
  proto_clock::AwakeClock awake;  // the times below are on this clock
  Clock::time_point born = now();
  Clock::time_point next_memory_check = born + kTick;
  std::optional<Clock::time_point> kill_at;  // after SIGTERM
  std::optional<Clock::time_point> killed;
  std::optional<Death> death;
  bool has_exit_time = false;    // kill_at includes the time for destructors
  bool is_out_of_reach = false;  // of SIGKILL
  bool exceeded_memory = false;
  std::chrono::milliseconds lived{0};
};

// Reports to the scheduler how a child ended. If that fails, it only logs a warning. It stays quiet about a child that
// was asked to leave, because a correct program has such children too, and its scheduler may be busy.
class Supervisor::Reporter {
 public:
  Reporter(std::string scheduler, proto_access::Credentials credentials)
      : scheduler_(std::move(scheduler)), credentials_(std::move(credentials)) {}

  // Uses a new channel, because gRPC would delay a reconnect on an old one.
  void report(const v1::WorkerExit& exit, std::chrono::milliseconds timeout) {
    credentials_.refresh().IgnoreError();
    const auto stub = v1::Cluster::NewStub(credentials_.connect(scheduler_));
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + timeout);
    credentials_.show(context);
    v1::WorkerExitAck ack;
    const grpc::Status status = stub->ReportExit(&context, exit, &ack);
    if (!status.ok() && !exit.asked_to_leave()) {
      log().warn("could not report to the scheduler how {} ended: {}", exit.worker(), credentials_.explain(status));
    }
  }

 private:
  const std::string scheduler_;
  const proto_access::Credentials credentials_;
};

Supervisor::Supervisor(SupervisorOptions options) : Supervisor(std::move(options), nullptr) {}

Supervisor::Supervisor(SupervisorOptions options, std::shared_ptr<const PinnedProgram> program)
    : options_(std::move(options)),
      program_(program != nullptr ? std::move(program) : std::make_shared<const PinnedProgram>(options_)),
      own_processes_(std::make_unique<OwnProcesses>(options_, program_)),
      stop_fd_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      next_pause_(options_.first_pause) {
  PENSTOCK_CHECK(stop_fd_ >= 0);
  if (options_.settings.name.empty()) options_.settings.name = default_worker_name();
}

Supervisor::~Supervisor() {
  request_stop();
  if (thread_.joinable()) thread_.join();
  close(stop_fd_);
}

void Supervisor::start() {
  thread_ = std::thread([this] { run(); });
}

void Supervisor::request_stop(bool at_once) {
  if (at_once) at_once_ = true;
  stop_requested_ = true;
  const std::uint64_t one = 1;
  [[maybe_unused]] const ssize_t written = write(stop_fd_, &one, sizeof one);
}

void Supervisor::request_stop_without_grace() {
  without_grace_ = true;
  request_stop();
}

SupervisorEnd Supervisor::stop() {
  request_stop();
  return wait();
}

SupervisorEnd Supervisor::wait() {
  detail::UniqueLock lock(mutex_);
  ended_.wait(lock.native(), [this]() PENSTOCK_REQUIRES(mutex_) { return end_.has_value(); });
  return *end_;
}

std::optional<SupervisorEnd> Supervisor::wait_for(std::chrono::milliseconds timeout) {
  detail::UniqueLock lock(mutex_);
  ended_.wait_for(lock.native(), timeout, [this]() PENSTOCK_REQUIRES(mutex_) { return end_.has_value(); });
  return end_;
}

std::vector<std::string> Supervisor::debugged_workers() const {
  std::vector<std::string> names = own_processes_->debugged_workers();
  if (is_traced(child_)) names.push_back(name());
  return names;
}

void Supervisor::run() {
  reporter_ = std::make_unique<Reporter>(options_.settings.scheduler, options_.credentials);
  std::optional<SupervisorEnd> end;
  while (!end) {
    if (stopping()) {
      end = SupervisorEnd{SupervisorEnd::Reason::kStopped, ""};
    } else {
      end = supervise_one();
    }
  }
  if (end->reason != SupervisorEnd::Reason::kStopped) report_giving_up(*end);
  do {
    stop_own_processes();
  } while (!own_processes_->end_within(kTickWithoutPidfd));
  {
    const detail::MutexLock lock(mutex_);
    end_ = std::move(end);
    ended_.notify_all();
  }
  if (options_.on_end) options_.on_end();
}

void Supervisor::stop_own_processes() { own_processes_->request_stop(at_once_, without_grace_); }

// Tasks may wait for an own process, so the scheduler must know that it will not come.
void Supervisor::report_giving_up(const SupervisorEnd& end) {
  log().error("{}", end.text);
  if (options_.settings.tenant.empty()) return;
  v1::WorkerExit exit;
  exit.set_reason(end.text);
  exit.mutable_given_up()->set_parent(options_.settings.parent);
  exit.mutable_given_up()->set_tenant(options_.settings.tenant);
  exit.set_worker(options_.settings.name);
  reporter_->report(exit, options_.report_timeout);
}

// Starts a child, and waits for its end and for the pause before the next one.
std::optional<SupervisorEnd> Supervisor::supervise_one() {
  using Reason = SupervisorEnd::Reason;
  auto black_box = BlackBox::create();
  if (!black_box.ok()) {
    return SupervisorEnd{Reason::kCannotStart, std::string(black_box.status().message())};
  }
  if (std::string why = reason_against_host(program_->file.path(), options_.settings.load); !why.empty())
    return SupervisorEnd{Reason::kCannotStart, std::move(why)};
  Environment environment{.settings = options_.settings};
  environment.settings.load = paths_to_load(program_->libraries);
  if (environment.settings.resource_group.empty()) environment.settings.resource_group = options_.settings.name;
  environment.settings.grace = std::max(options_.settings.grace - kChildMargin, options_.settings.grace / 2);
  environment.black_box_fd = (*black_box)->fd();
  OrderReceiver orders;
  if (options_.settings.tenant.empty()) environment.orders_fd = orders.open();
  environment.supervisor = getpid();
  options_.credentials.refresh().IgnoreError();  // the child says what is wrong
  environment.settings.scheduler = options_.credentials.current_address(options_.settings.scheduler);
  environment.settings.access = options_.credentials.path();
  environment.settings.last_access = options_.credentials.last_usable_path();
  Variables variables = to_variables(environment);
  variables.insert(variables.end(), options_.variables.begin(), options_.variables.end());
  if (options_.credentials.uses_tls() || !options_.credentials.token().empty()) {
    variables.emplace_back(proto_token::kEnvironment, options_.credentials.token());
  }
  for (auto& devices : device_variables(options_.settings.resources, options_.has_gpu_units))
    variables.push_back(std::move(devices));
  for (auto& preload : preload_variables(environment.settings.load, program_->surroundings))
    variables.push_back(std::move(preload));
  const unsigned cpus = cpus_of_a_task(options_.workers_here, options_.settings.threads);
  for (auto& limit : library_thread_variables(program_->surroundings, cpus)) variables.push_back(std::move(limit));
  auto child = start_child({.program = program_->file.path(),
                            .title = program_name(),
                            .args = options_.args,
                            .variables = std::move(variables),
                            .inherited_fds = {(*black_box)->fd(), environment.orders_fd},
                            .surroundings = &program_->surroundings});
  orders.close_end_of_child();
  if (!child.ok()) {
    return SupervisorEnd{Reason::kCannotStart, std::string(child.status().message())};
  }
  Life life(*std::move(child), **black_box, orders, options_.settings.name);
  child_ = life.process->pid();
  ++starts_;
  log().info("started {} as process {}", options_.settings.name, life.process->pid());
  watch(life);
  child_ = 0;
  if (life.black_box.announced_exit() && life.death->signal != 0 && !life.killed) {
    log().warn("{} died before its destructors had finished: {}", options_.settings.name, life.death->in_words());
  }
  if (is_news(life)) bury(life);
  std::optional<SupervisorEnd> end = judge(life);
  if (!end) pause(life);
  return end;
}

// Waits until the child has ended, and forwards its output.
void Supervisor::watch(Life& life) {
  while (true) {
    const auto tick = life.process->exit_fd() >= 0 && !own_processes_->has_postponed() ? kTick : kTickWithoutPidfd;
    Clock::time_point next = std::min(life.next_memory_check, life.now() + tick);
    if (life.kill_at && !life.killed) next = std::min(next, *life.kill_at);
    const auto wait = std::chrono::ceil<std::chrono::milliseconds>(next - life.now());
    std::array<pollfd, 4> wanted{{{life.process->exit_fd(), POLLIN, 0},
                                  {life.process->output_fd(), POLLIN, 0},
                                  {stop_fd_, POLLIN, 0},
                                  {life.orders.fd(), POLLIN, 0}}};
    poll(wanted.data(), wanted.size(), static_cast<int>(std::max<std::int64_t>(wait.count(), 0)));
    life.death = life.process->try_wait();
    if (life.black_box.was_connected()) was_connected_ = true;
    if (life.process->read_output(std::bind_front(&LineTail::feed, &life.log_tail)))
      life.black_box.note_output(life.log_tail.last_lines());
    if (!life.death && life.is_out_of_reach && life.now() > *life.killed + kKillOrderTimeout) {
      log().error("{} does not exit, and this process may not kill it: kill process {} yourself",
                  options_.settings.name, life.process->pid());
      life.death = Death{};
    }
    if (life.death) break;
    if (const auto orders = wanted.back().revents != 0 ? life.orders.take() : std::nullopt)
      own_processes_->obey(*orders);
    own_processes_->look_after();
    obey(life);
    check_memory(life);
    check_init(life);
  }
  life.log_tail.finish();
  life.lived = std::chrono::duration_cast<std::chrono::milliseconds>(life.now() - life.born);
}

void Supervisor::obey(Life& life) {
  if (!stopping()) return;
  std::uint64_t requests = 0;  // otherwise poll() would return at once until the child has ended
  [[maybe_unused]] const ssize_t taken = read(stop_fd_, &requests, sizeof requests);
  stop_own_processes();
  const Clock::time_point now = life.now();
  const auto extra = life.black_box.announces_exit() ? kTimeToBeginExit : std::chrono::milliseconds(0);
  if (without_grace_) life.black_box.order(BlackBox::Order::kHurry);
  if (!life.kill_at) {
    life.kill_at = now + options_.settings.grace + extra;
    if (!life.process->send(SIGTERM)) life.black_box.order(BlackBox::Order::kStop);
  }
  if (without_grace_ && !life.has_exit_time) life.kill_at = std::min(*life.kill_at, now + extra);
  if (life.black_box.announced_exit() && !std::exchange(life.has_exit_time, true)) {
    life.kill_at = now + kExitTimeout + kTick;  // the child enforces the time limit itself, unless it is frozen
  }
  if (life.killed || (!at_once_ && now < *life.kill_at)) return;
  // An own process may still be starting when its client ends. It has no tasks then, and gets no time.
  const bool is_unused = without_grace_ && !options_.settings.tenant.empty() && !life.black_box.announces_exit();
  if (!at_once_ && !is_unused) log().warn("{} did not stop in time and is killed", options_.settings.name);
  kill_child(life);
}

void Supervisor::kill_child(Life& life) {
  if (!life.killed) life.killed = life.now();
  life.black_box.order(BlackBox::Order::kKill);
  life.process->signal_group(SIGKILL);
  life.is_out_of_reach = !life.process->send(SIGKILL);
}

void Supervisor::check_memory(Life& life) {
  const Clock::time_point now = life.now();
  if (now < life.next_memory_check) return;
  life.next_memory_check = now + kTick;
  if (options_.settings.memory_limit == 0 || life.killed) return;
  const std::uint64_t used = resident_bytes_with_descendants(life.process->pid()) + life.black_box.shared();
  if (static_cast<double>(used) <= static_cast<double>(options_.settings.memory_limit) * kMemoryTolerance) {
    return;
  }
  const std::string text =
      fmt::format("{} uses {} MiB, far over its limit of {} MiB (--memory-limit), and is restarted",
                  options_.settings.name, used >> 20, options_.settings.memory_limit >> 20);
  log().warn("{}", text);
  life.log_tail.feed(text + "\n");
  life.exceeded_memory = true;
  kill_child(life);
}

bool Supervisor::is_no_worker(const Life& life) const {
  return options_.init_timeout.count() > 0 && !life.black_box.opened();
}

void Supervisor::check_init(Life& life) {
  if (is_no_worker(life) && life.now() > life.born + options_.init_timeout) kill_child(life);
}

bool Supervisor::is_distrusted(const Life& life) const {
  const bool may_distrust = options_.credentials.uses_tls() || life.black_box.opened();
  return may_distrust && life.own_exit_code() == kExitDistrusted && life.black_box.running().empty();
}

// Returns whether to report the end of the child. If it was asked to stop, the scheduler knows, unless it was killed.
bool Supervisor::is_news(const Life& life) const {
  const std::optional<int> code = life.own_exit_code();
  if (stopping()) return life.death->signal != 0;
  return code != kExitRetired && code != kExitAbandoned && !is_distrusted(life);
}

void Supervisor::bury(const Life& life) {
  const Death& death = *life.death;
  const std::vector<TaskId> running = life.black_box.running();
  const bool was_stuck = life.own_exit_code() == kExitStuck;
  std::optional<std::uint32_t> thread = stopping() ? std::nullopt : life.fatal_thread();
  // If the system has killed it, a setup is the likeliest cause. Other tasks must not fail because of it.
  if (!thread && !stopping() && !was_stuck) thread = life.black_box.thread_in_setup();
  const std::string setup = life.black_box.setup_on(thread);
  if (!stopping() && !was_stuck) {
    log().warn("worker {} died: {}{}{}", options_.settings.name, death.in_words(), setup.empty() ? "" : " in " + setup,
               running.empty() ? "" : fmt::format(", running tasks: {}", running.size()));
  }
  v1::WorkerExit exit;
  exit.set_asked_to_leave(stopping() || was_stuck);
  if (was_stuck) exit.set_reason("a task did not stop after its timeout, its cancellation or the end of its program");
  if (life.exceeded_memory) exit.set_reason("it exceeded its memory limit");
  exit.set_worker(options_.settings.name);
  exit.set_exit_code(death.exit_code);
  exit.set_signal(death.signal);
  exit.set_setup(setup);
  const auto crash = stopping() ? nullptr : life.crash();
  for (const TaskId task : thread ? life.black_box.running_like(*thread) : running) {
    exit.add_running(static_cast<std::uint64_t>(task));
    exit.add_outputs(life.black_box.output_of(task, life.log_tail.last_lines()));
  }
  exit.set_printer(static_cast<std::uint64_t>(life.black_box.printer()));
  exit.set_last_lines(life.log_tail.last_lines());
  if (crash) {
    exit.set_stack_follows(true);
    reporter_->report(exit, options_.report_timeout);
    exit.set_stack_follows(false);
    exit.set_stack(crash_text(*crash, program_->file.path()));
    if (std::exchange(last_stack_, exit.stack()) != exit.stack())
      log().warn("{}: {}", options_.settings.name, exit.stack());
  }
  reporter_->report(exit, stopping() ? std::min(options_.report_timeout, kLastReport) : options_.report_timeout);
}

std::string Supervisor::no_worker_text(const Life& life) const {
  const std::string last_lines = life.log_tail.last_lines();
  const std::string words = last_lines.empty() ? "" : fmt::format(". Last lines of its output:\n{}", last_lines);
  const std::string& program = program_name();
  if (life.lived >= options_.init_timeout) {
    return fmt::format("{} did not call penstock::init() within {} ms. Its main() must begin with that call{}", program,
                       options_.init_timeout.count(), words);
  }
  return fmt::format("{} ended before it called penstock::init(), with {}{}", program, life.death->in_words(), words);
}

// Returns why the supervisor ends, or nothing if it should start another child.
std::optional<SupervisorEnd> Supervisor::judge(const Life& life) {
  using Reason = SupervisorEnd::Reason;
  if (stopping()) return SupervisorEnd{Reason::kStopped, ""};
  const Death& death = *life.death;
  if (is_no_worker(life) && !is_distrusted(life)) return SupervisorEnd{Reason::kGaveUp, no_worker_text(life)};
  const std::optional<int> code = life.own_exit_code();
  if (code == kExitRetired) return SupervisorEnd{Reason::kStopped, ""};
  if (code == kExitAbandoned) {
    return SupervisorEnd{Reason::kGaveUp,
                         fmt::format("{} could not reach the scheduler at {} for {} s and is not restarted",
                                     options_.settings.name, options_.settings.scheduler,
                                     std::chrono::duration<double>(options_.settings.reconnect_timeout).count())};
  }
  // Like a worker that loses its connection, it waits until somebody renews the file or corrects a clock.
  if (is_distrusted(life) && was_connected_ && options_.credentials.is_renewable()) return std::nullopt;
  if (code == kExitRefused || is_distrusted(life)) {
    const std::string last_lines = options_.init_timeout.count() > 0 ? "\n" + life.log_tail.last_lines() : "";
    return SupervisorEnd{Reason::kRefused,
                         fmt::format("{} cannot run tasks, for the reason logged above, and is not restarted{}",
                                     options_.settings.name, last_lines)};
  }
  const bool quick =
      !life.black_box.opened() && death.signal == 0 && code != kExitStuck && life.lived < options_.quick_exit;
  quick_exits_ = quick ? quick_exits_ + 1 : 0;
  if (quick_exits_ < options_.max_quick_exits) return std::nullopt;
  const char* const advice =
      options_.program == kNeutralHost
          ? "If the library needs symbols of a program, as a Python module does, name that program with --app"
          : "Its main() must begin with penstock::init(). A library that an interpreter loads must not call that";
  return SupervisorEnd{
      Reason::kGaveUp,
      fmt::format("{} exited right after its start {} times in a row, last with {}, and is not restarted. {}",
                  program_name(), quick_exits_, death.in_words(), advice)};
}

// The pause grows only for a program that fails to start. If workers are killed again and again, longer pauses would leave
// fewer of them to be hit. Each would then die even sooner, and its stored values with it.
void Supervisor::pause(const Life& life) {
  if (life.black_box.was_connected() || life.lived >= options_.long_life) next_pause_ = options_.first_pause;
  pollfd wanted{stop_fd_, POLLIN, 0};
  poll(&wanted, 1, static_cast<int>((is_distrusted(life) ? kPauseAfterDistrust : next_pause_).count()));
  next_pause_ = std::min(next_pause_ * 2, options_.longest_pause);
}

}  // namespace penstock::worker
