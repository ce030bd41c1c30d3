#include "penstock/this_task.hpp"

#include "penstock/detail/tasks/task_context.hpp"
#include "penstock/detail/tasks/task_host.hpp"

namespace penstock::this_task {

std::stop_token stop_token() {
  const std::stop_source* const source = detail::task_context().stop;
  return source != nullptr ? source->get_token() : std::stop_token();
}

const std::string& worker() { return detail::task_context().worker; }

std::vector<Unit> units(const std::string& resource) {
  const auto& all = detail::task_context().units;
  const auto found = all.find(resource);
  return found != all.end() ? found->second : std::vector<Unit>();
}

std::uint32_t attempt() { return detail::task_context().attempt; }

}  // namespace penstock::this_task

namespace penstock::detail {

TaskSetup::TaskSetup(const std::string& what) : host_(task_context().is_in_setup ? nullptr : task_context().host) {
  if (host_ == nullptr) return;
  host_->begin_setup(what);
  task_context().is_in_setup = true;
}

TaskSetup::~TaskSetup() {
  if (host_ == nullptr) return;
  task_context().is_in_setup = false;
  task_context().has_setup_failed = std::uncaught_exceptions() > exceptions_;
  if (!cluster_stayed_in_parent()) host_->end_setup();
}

TaskWait::TaskWait() : host_(task_context().waits ? nullptr : task_context().host) {
  if (host_ == nullptr) return;
  host_->begin_wait();
  task_context().waits = true;
}

TaskWait::~TaskWait() {
  if (host_ == nullptr) return;
  task_context().waits = false;
  host_->end_wait();
}

}  // namespace penstock::detail
