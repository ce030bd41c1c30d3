#include "tests/support/simulation/faults.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

namespace penstock::simulation {

using std::chrono::milliseconds;
using std::chrono::seconds;

void Faults::schedule() {
  for (const Fault fault : world_.scenario_.faults) {
    // A frozen machine resumes before the end of the faults, at which a further worker starts.
    const Duration length = fault == Fault::kFreezeAll ? seconds(8) : seconds(0);
    const Duration when = random_.between(Duration{0}, std::max(world_.scenario_.fault_time - length, Duration{0}));
    world_.environment_.queue.after(when, nullptr, [&world = world_, fault] { Faults(world).commit(fault); });
  }
}

void Faults::commit(Fault fault) {
  if (world_.healed_) return;
  world_.environment_.report.note("fault", static_cast<std::uint64_t>(fault));
  switch (fault) {
    case Fault::kCut:
    case Fault::kHalfOpen:
    case Fault::kSwallow:
    case Fault::kGarble:
      return break_cable(fault);
    case Fault::kCutAll:
      for (const auto& cable : world_.network_.cables())
        cable->cut(world_.environment_.latency(), world_.environment_.latency());
      if (random_.chance(30)) return;
      return world_.environment_.queue.after(random_.between(milliseconds(10), seconds(2)), nullptr,
                                             [&world = world_, fault] { Faults(world).commit(fault); });
    case Fault::kKillScheduler:
    case Fault::kStopScheduler:
    case Fault::kFreezeScheduler:
      return trouble_scheduler(fault);
    case Fault::kFreezeClient:
    case Fault::kKillClient:
      return trouble_client(fault);
    case Fault::kFreezeAll:
      return freeze_all();
    case Fault::kClockJump:
      return jump_clock();
    case Fault::kNewWorker:
      return add_worker(nullptr);
    default:
      return trouble_worker(fault);
  }
}

void Faults::break_cable(Fault fault) {
  const auto cables = world_.network_.cables();
  if (cables.empty()) return;
  Cable& cable = *random_.pick(cables);
  if (fault == Fault::kSwallow) return cable.swallow(random_.chance(50));
  if (fault == Fault::kGarble) return cable.garble(random_.chance(50));
  std::optional<Duration> dialler = random_.between(Duration{0}, milliseconds(100));
  std::optional<Duration> scheduler = random_.between(Duration{0}, milliseconds(100));
  if (fault == Fault::kHalfOpen) {
    if (random_.chance(60)) dialler.reset();
    if (random_.chance(60)) scheduler.reset();
  }
  cable.cut(dialler, scheduler);
}

void Faults::trouble_worker(Fault fault) {
  const auto living = world_.living_workers();
  if (living.empty()) return;
  WorkerProcess& worker = *random_.pick(living);
  // The scheduler would ignore a report about a worker that it does not know yet.
  if (world_.scenario_.honest && !worker.core().snapshot().connected) return;
  switch (fault) {
    case Fault::kKillWorker:
      return world_.kill_worker(worker);
    case Fault::kLeave:
      return worker.leave();
    case Fault::kFreezeWorker:
      return worker.freeze(freezing_time());
    case Fault::kFalseReport:
      return world_.report_exit({worker.spec().name, 1, 0, worker.running(), "a lie"}, Duration{0});
    case Fault::kStaleOutcomes:
      for (const auto* other : living) worker.send_stale(other->running());
      return;
    default:
      return add_worker(&worker);
  }
}

void Faults::add_worker(const WorkerProcess* twin_of) {
  WorkerSpec spec = random_.pick(world_.scenario_.workers);
  spec.name = twin_of != nullptr ? twin_of->spec().name : "n" + std::to_string(++world_.new_names_);
  world_.start_worker(std::move(spec));
}

void Faults::trouble_scheduler(Fault fault) {
  if (!world_.scheduler_) return;
  if (fault == Fault::kFreezeScheduler) return world_.scheduler_->freeze(freezing_time());
  world_.stop_scheduler(fault == Fault::kStopScheduler || random_.chance(70), random_.between(Duration{0}, seconds(3)));
}

void Faults::trouble_client(Fault fault) {
  auto& client = random_.pick(world_.clients_);
  if (client.dead) return;
  if (fault == Fault::kFreezeClient) return client.process->freeze(freezing_time());
  world_.environment_.report.note("client is killed", client.process->number());
  client.dead = true;
  client.process->die(random_.chance(70));
}

void Faults::freeze_all() {
  const auto time = [this] { return seconds(7) + random_.between(Duration{0}, world_.environment_.terms.heartbeat); };
  if (world_.scheduler_) world_.scheduler_->freeze(time());
  for (WorkerProcess* worker : world_.living_workers()) worker->freeze(time());
  for (auto& client : world_.clients_) client.process->freeze(time());
}

// The cores use a monotonic clock, which never goes back.
void Faults::jump_clock() {
  const Duration time = random_.chance(50) ? freezing_time() : random_.between(Duration{0}, seconds(600));
  const auto workers = world_.living_workers();
  if (random_.chance(40) && world_.scheduler_) return world_.scheduler_->jump(time);
  if (random_.chance(50) && !workers.empty()) return random_.pick(workers)->jump(time);
  random_.pick(world_.clients_).process->jump(time);
}

// Returns times near the limits of silence, because these are the most interesting ones.
Duration Faults::freezing_time() { return random_.between(Duration{0}, world_.environment_.terms.silence * 2); }

}  // namespace penstock::simulation
