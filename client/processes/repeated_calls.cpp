#include "client/processes/repeated_calls.hpp"

#include <algorithm>
#include <cstdint>

#include "client/wire.hpp"
#include "penstock/task_error.hpp"

namespace penstock::client {
namespace {

// The client and the scheduler keep the calls in their memory.
constexpr std::size_t kMostRepeats = 10'000;
constexpr std::size_t kMostRepeatBytes = std::size_t{256} << 20;

bool is_loss(const std::exception_ptr& error) {
  try {
    std::rethrow_exception(error);
  } catch (const WorkerLost&) {
    return true;
  } catch (const NoWorker&) {
    return true;
  } catch (...) {
    return false;
  }
}

}  // namespace

void encode(const SetUp& call, v1::SetUps& to) {
  v1::SetUps::Call& encoded = *to.add_calls();
  wire::encode(call.stage, *encoded.mutable_stage());
  encoded.set_input(call.input);
  encoded.set_is_repeated(call.is_repeated);
}

class RepeatedCall::Losses {
 public:
  void note_end_of(const detail::CellPtr& task) {
    const detail::MutexLock lock(mutex_);
    const std::exception_ptr& error = task->outcome().error;
    has_succeeded_ = has_succeeded_ || !error;
    if (error && is_loss(error)) lost_.push_back(task);
    if (!has_succeeded_) return;
    for (const detail::CellPtr& each : std::exchange(lost_, {})) each->note_unwanted();
  }

 private:
  detail::Mutex mutex_;
  bool has_succeeded_ PENSTOCK_GUARDED_BY(mutex_) = false;
  std::vector<detail::CellPtr> lost_ PENSTOCK_GUARDED_BY(mutex_);
};

RepeatedCall::RepeatedCall() : losses_(std::make_shared<Losses>()) {}

void RepeatedCall::add_task(detail::CellPtr task) {
  // A cell counts as settled before its watchers run, so the end of the client waits for this further cell.
  const auto judged = std::make_shared<detail::Cell>();
  detail::note_effect(port_, judged);
  task->watch([losses = losses_, weak = std::weak_ptr(task), judged] {
    if (const detail::CellPtr ended = weak.lock()) losses->note_end_of(ended);
    judged->settle({});
  });
  const detail::MutexLock lock(mutex_);
  tasks_.push_back(std::move(task));
}

bool RepeatedCall::has_succeeded() const {
  const detail::MutexLock lock(mutex_);
  return std::ranges::any_of(tasks_, [](const auto& task) { return task->settled() && !task->outcome().error; });
}

bool RepeatedCall::has_ended() const {
  const detail::MutexLock lock(mutex_);
  return std::ranges::all_of(tasks_, [](const auto& task) { return task->settled(); });
}

std::shared_ptr<RepeatedCall> RepeatedCalls::add(SetUp call, std::vector<std::string> processes) {
  if (!is_complete_) return nullptr;
  bytes_ += call.input.size() + call.stage.constants.size();
  is_complete_ = entries_.size() < kMostRepeats && bytes_ <= kMostRepeatBytes;
  if (!is_complete_) return entries_.emplace_back(Entry{nullptr, std::move(processes), nullptr, true}).tasks;
  const auto kept = std::make_shared<const SetUp>(std::move(call));
  return entries_.emplace_back(Entry{kept, std::move(processes), std::make_shared<RepeatedCall>()}).tasks;
}

std::vector<std::shared_ptr<const SetUp>> RepeatedCalls::not_failed() const {
  std::vector<std::shared_ptr<const SetUp>> calls;
  for (const Entry& entry : entries_) {
    const bool counts =
        entry.tasks != nullptr ? entry.tasks->has_succeeded() || !entry.tasks->has_ended() : entry.has_succeeded;
    if (entry.call != nullptr && counts) calls.push_back(entry.call);
  }
  return calls;
}

void RepeatedCalls::add_news_to(v1::ClientBatch& batch, const std::string& tenant) {
  const auto add_message = [&](std::size_t number) -> v1::RepeatedCall& {
    v1::RepeatedCall& message = *batch.add_calls();
    message.set_tenant(tenant);
    message.set_number(static_cast<std::uint32_t>(number));
    return message;
  };
  // A later session gets no names, because these processes may have been replaced.
  for (; announced_ < entries_.size(); ++announced_) {
    v1::RepeatedCall& message = add_message(announced_);
    for (std::string& name : std::exchange(entries_[announced_].processes, {})) message.add_processes(std::move(name));
  }
  for (; decided_ < entries_.size(); ++decided_) {
    Entry& entry = entries_[decided_];
    if (entry.tasks != nullptr) {
      const bool has_ended = entry.tasks.use_count() == 1 && entry.tasks->has_ended();
      entry.has_succeeded = entry.tasks->has_succeeded();
      if (!entry.has_succeeded && !has_ended) return;
      entry.tasks = nullptr;
    }
    v1::SetUps calls;
    if (entry.has_succeeded && entry.call != nullptr) encode(*entry.call, calls);
    calls.set_is_incomplete(entry.call == nullptr);
    v1::RepeatedCall& message = add_message(decided_);
    message.set_is_decided(true);
    message.set_call(calls.SerializeAsString());
  }
}

}  // namespace penstock::client
