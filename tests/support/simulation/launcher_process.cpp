#include "tests/support/simulation/launcher_process.hpp"

#include "tests/support/simulation/world.hpp"

namespace penstock::simulation {

namespace fleet = worker::fleet;

LauncherProcess::LauncherProcess(World& world, const LauncherSpec& spec)
    : world_(world), spec_(spec), fleet_({"launcher", spec.min_workers, spec.max_workers}) {
  run_round();
}

void LauncherProcess::run_round() {
  Environment& environment = world_.environment_;
  std::erase_if(commands_, [this](const auto& command) {
    if (command.second == nullptr || command.second->is_alive()) return false;
    handle(fleet::Ended{command.first});
    return true;
  });
  const fleet::Report report = fleet_.report(environment.queue.now());
  std::optional<scheduler::SendLaunch> answer;
  if (world_.scheduler_) answer = world_.scheduler_->reported({"launcher", report.workers, report.scales, report.room});
  if (answer) {
    handle(fleet::Answered{answer->connected, answer->retired, answer->start});
  } else {
    handle(fleet::Unanswered{});
  }
  if (commands_.size() > spec_.max_workers) environment.report.fail("a launcher has more workers than its maximum");
  environment.queue.after(std::chrono::milliseconds(200), nullptr, [this] { run_round(); });
}

void LauncherProcess::handle(fleet::Event event) {
  std::vector<fleet::Action> actions;
  fleet_.handle(std::move(event), world_.environment_.queue.now(), actions);
  for (const fleet::Action& action : actions) std::visit([this](const auto& specific) { perform(specific); }, action);
}

void LauncherProcess::perform(const fleet::Start& action) {
  Environment& environment = world_.environment_;
  environment.report.note("launch (extra)", ++starts_, action.is_extra);
  commands_[action.worker] = nullptr;
  WorkerSpec spec{.name = action.worker, .modules = {"a"}, .supervised = true, .launcher = "launcher"};
  if (action.is_extra) spec.leave_when_idle = spec_.leave_when_idle;
  environment.queue.after(environment.random.between(spec_.queue_time / 2, spec_.queue_time), nullptr, [this, spec] {
    world_.start_worker(spec);
    commands_[spec.name] = world_.workers_.back().get();
  });
}

void LauncherProcess::perform(const fleet::Terminate& action) { commands_.at(action.worker)->kill(true); }

}  // namespace penstock::simulation
