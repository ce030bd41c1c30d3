// Keeps track of the blocks that workers read ahead of a source, and limits their number and their memory.
#include "runtime/sources/blocks/read_ahead.hpp"

#include <algorithm>
#include <utility>

#include "runtime/files/object_store.hpp"
#include "runtime/graph/topology/topology.hpp"

namespace penstock::detail {
namespace {

// A source may have this many tasks for each thread of the workers, and this many bytes in all tasks together.
constexpr std::size_t kBlocksPerThread = 3;
constexpr double kMostBytesAhead = 256 << 20;

}  // namespace

BlockSizes& block_sizes() {
  static BlockSizes sizes;
  return sizes;
}

std::shared_ptr<BlockTaker> block_taker_after(NodeBase& source, const FileSetup& setup) {
  const std::vector<NodePtr> next = downstreams_of(source);
  const bool has_one_branch = source.as_outlet()->downstreams().count() == 1 && next.size() == 1;
  auto* const taker =
      has_one_branch && setup.setup_from != nullptr ? dynamic_cast<BlockTaker*>(next.front().get()) : nullptr;
  return taker != nullptr ? std::shared_ptr<BlockTaker>(taker, [node = next.front()](BlockTaker* /*unowned*/) {})
                          : nullptr;
}

std::shared_ptr<BlockExecutor> ExecutorFinder::find(NodeBase& source, const FileSetup& setup) {
  if (!shape_.take_change()) return executor_;
  const std::shared_ptr<BlockTaker> taker = block_taker_after(source, setup);
  const bool may_ask = taker && !source.as_outlet()->downstreams().is_recorded() && !source.loop()->has_virtual_time();
  return executor_ = may_ask ? taker->block_executor(source, setup) : nullptr;
}

void ExecutorFinder::withdraw() const {
  if (executor_) executor_->withdraw();
}

asio::awaitable<void> until_ready(Awaited& task, const std::shared_ptr<Loop>& loop) {
  return suspend([&task, loop](const std::shared_ptr<Wait>& wait) {
    wait->allow_cancellation([] {});
    task.when_ready(
        [weak = std::weak_ptr(loop),
         resume = loop->while_lasts([wait](const std::exception_ptr& /*error*/) { wait->complete(); })]() mutable {
          if (const auto alive = weak.lock()) alive->post([resume = std::move(resume)]() mutable { resume(nullptr); });
        });
  });
}

const BlockReport& ReadAhead::Task::report() const {
  static const BlockReport nothing;
  return work_ ? work_->report() : nothing;
}

const BlockReport::Part* ReadAhead::Task::take_part(std::uint64_t end) {
  const std::vector<BlockReport::Part>& parts = report().parts;
  return taken_ < std::min<std::uint64_t>(end, parts.size()) ? &parts[taken_++] : nullptr;
}

bool ReadAhead::Task::claim() {
  if (!work_->claim(taken_ - 1)) drop();
  return work_ != nullptr;
}

std::shared_ptr<BlockExecutor> ReadAhead::free_executor() {
  std::shared_ptr<BlockExecutor> executor = setup_.find_executor ? setup_.find_executor() : nullptr;
  if (!executor || !executor->is_suitable()) return nullptr;
  std::erase_if(tasks_, [](const auto& task) { return task.expired(); });
  if (tasks_.size() >= kBlocksPerThread * executor->threads()) return nullptr;
  double bytes = 0;
  for (const auto& task : tasks_) bytes += task.lock()->bytes_;
  return bytes < kMostBytesAhead ? executor : nullptr;
}

bool ReadAhead::workers_see_files() const {
  if (!is_object_path(setup_.path)) return workers_see_files_;
  const auto executor = setup_.find_executor ? setup_.find_executor() : nullptr;
  return executor && executor->workers_read_objects();
}

void ReadAhead::note_lack_of_start() const {
  if (const auto executor = setup_.find_executor ? setup_.find_executor() : nullptr) executor->note_lack_of_start();
}

void ReadAhead::submit(const std::shared_ptr<Task>& task, const std::shared_ptr<BlockExecutor>& executor,
                       const BlockHead& head, const std::string& content, double result_bytes) {
  tasks_.push_back(task);
  task->executor_ = executor;
  task->bytes_ = static_cast<double>(content.size()) + result_bytes;
  task->work_ = executor->submit(head, content);
}

std::optional<Found> ReadAhead::poll(Task& task, absl::FunctionRef<void()> review) {
  // Another executor means that the nodes after the source have changed, so the task has done the wrong work.
  if (task.executor_ != setup_.find_executor()) task.drop();
  if (!task.work_) return std::nullopt;
  if (!task.work_->is_ready()) return Found{Found::Kind::kWait, task.work_.get()};
  if (task.report().is_unseen) workers_see_files_ = false;
  if (!std::exchange(task.is_reviewed_, true)) review();
  return std::nullopt;
}

}  // namespace penstock::detail
