#include "client/ending/effects.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "client/ending/program_end.hpp"
#include "penstock/detail/task_port.hpp"
#include "penstock/detail/tasks/task_host.hpp"
#include "penstock/failure.hpp"

namespace penstock::client {
namespace {

// The effects that one task has asked for.
class EffectsOfTask final : public detail::TaskEffects {
 public:
  // Returns null outside of tasks.
  static EffectsOfTask* current() {
    detail::TaskContext& context = detail::task_context();
    if (context.host == nullptr) return nullptr;
    if (!context.effects) context.effects = std::make_shared<EffectsOfTask>();
    return static_cast<EffectsOfTask*>(context.effects.get());
  }

  std::string finish() override {
    try {
      effects.wait();
    } catch (const std::exception& error) {
      return error.what();
    }
    return lost_work.empty() ? effects.take_unread().text() : lost_work;
  }

  Effects effects;
  std::string lost_work;  // the first report
};

constinit thread_local int running_callbacks = 0;

}  // namespace

std::string Effects::Unread::text() const {
  if (!first) return "";
  return (count == 1 ? "a task that returns nothing has failed, and nothing has read its error: "
                     : std::to_string(count) +
                           " tasks that return nothing have failed, and nothing has read their "
                           "errors. The first is: ") +
         penstock::Failure{first, ""}.text();
}

void Effects::add(const detail::CellPtr& cell, bool is_callback) {
  std::vector<Effect> unused;  // destroyed after the lock is released
  const detail::MutexLock lock(mutex_);
  if (effects_.size() == effects_.capacity()) unused = tidy();
  effects_.push_back({cell, is_callback});
}

// Keeps the unfinished effects, the errors that a future can still read, and the first other errors. Returns the rest.
std::vector<Effects::Effect> Effects::tidy() {
  constexpr std::size_t kLeastRoom = 64;
  constexpr std::size_t kMostLastingErrors = 100;
  std::vector<Effect> all = std::exchange(effects_, {});
  std::size_t lasting_errors = 0;
  for (Effect& effect : all) {
    if (effect.cell->settled()) {
      if (!effect.cell->has_unread_error()) continue;
      if (effect.cell.use_count() == 1 && ++lasting_errors > kMostLastingErrors) {
        ++forgotten_;
        continue;
      }
    }
    effects_.push_back(std::move(effect));
  }
  effects_.reserve(std::max(2 * effects_.size(), kLeastRoom));
  ++tidied_;
  return all;
}

// Returns the first unfinished effect from `index` on, or null. A callback skips all callbacks, because two of them
// would wait for each other.
detail::CellPtr Effects::unfinished(std::size_t& index, std::size_t& tidied) {
  const detail::MutexLock lock(mutex_);
  if (std::exchange(tidied, tidied_) != tidied_) index = 0;
  for (; index < effects_.size(); ++index) {
    const auto& [cell, is_callback] = effects_[index];
    if (!cell->settled() && (!is_callback || running_callbacks == 0)) return cell;
  }
  return nullptr;
}

std::string Effects::wait(EndWait* patience) {
  std::size_t index = 0;
  std::size_t tidied = 0;
  std::optional<detail::TaskWait> task_wait;  // A task does not take its thread back between two steps.
  while (const detail::CellPtr cell = unfinished(index, tidied)) {
    if (!task_wait) task_wait.emplace();
    if (patience == nullptr) {
      cell->wait();
      continue;
    }
    cell->wait_for(EndWait::kStep);
    if (const std::string obstacle = patience->obstacle(); !obstacle.empty())
      return "tasks that return nothing are unfinished, and " + obstacle;
  }
  return "";
}

Effects::Unread Effects::take_unread() {
  const detail::MutexLock lock(mutex_);
  std::vector<detail::Cell*> failed;
  for (const Effect& effect : effects_) {
    if (effect.cell->has_unread_error()) failed.push_back(effect.cell.get());
  }
  for (detail::Cell* const cell : failed) cell->note_unwanted();
  const std::size_t others = std::exchange(forgotten_, 0);
  return failed.empty() ? Unread() : Unread{failed.front()->outcome().error, failed.size() + others};
}

void report_lost_work(const std::string& why) {
  EffectsOfTask* const task = EffectsOfTask::current();
  if (task == nullptr) return fail_program(why);
  if (task->lost_work.empty()) task->lost_work = why;
}

}  // namespace penstock::client

namespace penstock::detail {

void note_effect(const std::weak_ptr<TaskPort>& port, const CellPtr& cell) {
  if (const PortPtr alive = port.lock()) alive->expect_effect(cell, false);
  if (auto* const task = client::EffectsOfTask::current()) task->effects.add(cell, false);
}

AwaitedCallback::AwaitedCallback(const std::weak_ptr<TaskPort>& port) {
  if (cluster_stayed_in_parent()) return;
  if (const PortPtr alive = port.lock()) alive->expect_effect(cell_, true);
}

AwaitedCallback::~AwaitedCallback() {
  if (has_begun_) --client::running_callbacks;
  cell_->settle({});
}

void AwaitedCallback::begin() {
  has_begun_ = true;
  ++client::running_callbacks;
}

}  // namespace penstock::detail
