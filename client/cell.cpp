#include "penstock/detail/cell.hpp"

#include <algorithm>
#include <bit>
#include <optional>
#include <thread>
#include <utility>

#include "penstock/detail/fork.hpp"
#include "penstock/detail/task_port.hpp"
#include "penstock/detail/tasks/task_host.hpp"
#include "penstock/error.hpp"
#include "penstock/future.hpp"
#include "penstock/task_error.hpp"
#include "runtime/tasks/program_events.hpp"

namespace penstock::detail {

Decoder decoder_of(const Outcome& outcome) {
  if (outcome.error) std::rethrow_exception(outcome.error);
  return Decoder(outcome.bytes(), outcome.large);
}

void check_decoded(const Decoder& in) {
  const std::string error = in.error();
  if (error.empty()) return;
  std::rethrow_exception(
      make_task_error({TaskErrorKind::kBadArguments, "", "cannot decode its result: " + error, "", "", 0}));
}

// The watchers that this thread still has to call.
class Cell::DueWatches {
 public:
  // Adds a list of watchers in reverse order. It must not be empty.
  void add(Watch* list) {
    Watch* first = nullptr;
    Watch* const last = list;
    while (list != nullptr) first = std::exchange(list, std::exchange(list->next, first));
    (first_ == nullptr ? first_ : last_->next) = first;
    last_ = last;
  }

  // If a watcher calls this, it returns at once, and the outer call continues with the watchers that were added.
  void call_all() {
    if (std::exchange(busy_, true)) return;
    struct Done {
      bool& busy;
      ~Done() { busy = false; }
    } const done{busy_};
    while (first_ != nullptr) {
      const std::unique_ptr<Watch> watch(std::exchange(first_, first_->next));
      watch->call();
    }
  }

 private:
  Watch* first_ = nullptr;
  Watch* last_ = nullptr;  // valid if first_ is not null
  bool busy_ = false;
};

Cell::~Cell() {
  Watch* watch = watches_.load();
  while (watch != nullptr && watch != settled_mark()) delete std::exchange(watch, watch->next);
  delete rare_.load();
}

void Cell::settle(Outcome outcome) {
  if (claimed_.exchange(true)) {
    while (!settled()) std::this_thread::yield();  // another thread is storing its outcome
    return;
  }
  outcome_ = std::move(outcome);
  Watch* last = watches_.exchange(settled_mark());
  // A waiting thread makes this before it checks whether the cell is settled, so that it cannot miss the notification.
  if (Rare* const rare = rare_.load()) {
    const MutexLock lock(rare->mutex);
    rare->settled.notify_all();
    for (auto& waiting : std::exchange(rare->firsts, {})) {
      if (!waiting.first->is_over())
        last = new Watch{[waiting = std::move(waiting)] { waiting.first->tell(waiting.second); }, last};
    }
  }
  if (last == nullptr) return;
  static constinit thread_local DueWatches due;
  due.add(last);
  due.call_all();
}

void Cell::watch(Watcher watcher) {
  if (!settled() && cluster_stayed_in_parent()) settle_after_fork();
  Watch* head = watches_.load();
  if (head != settled_mark()) {
    auto watch = std::make_unique<Watch>(Watch{std::move(watcher), head});
    do {
      watch->next = head;
      if (watches_.compare_exchange_weak(head, watch.get())) {
        static_cast<void>(watch.release());
        return;
      }
    } while (head != settled_mark());
    watcher = std::move(watch->call);
  }
  watcher();
}

void Cell::watch(const std::shared_ptr<FirstSettled>& first, std::size_t index) {
  if (!settled() && cluster_stayed_in_parent()) settle_after_fork();
  const std::uint64_t series = first->series();
  if (!settled()) {
    Rare& own = rare();
    const MutexLock lock(own.mutex);
    // The list is swept before it grows, and is then at most half full, so that the sweeps cost little for each entry.
    if (auto& all = own.firsts; all.size() == all.capacity()) {
      std::erase_if(all, [](const auto& waiting) { return waiting.first->is_over(); });
      all.reserve(2 * all.size());
    }
    if (!settled()) {
      // Another thread may have overwritten last_series_, so this series may be in the list already.
      const auto is_same = [&first](const auto& waiting) { return waiting.first == first; };
      if (series == 0 || std::ranges::none_of(own.firsts, is_same)) own.firsts.emplace_back(first, index);
      if (series != 0) last_series_.store(series, std::memory_order_relaxed);
      return;
    }
  }
  first->tell(index);
}

// After a fork, the outcome arrives in the parent only. Settles the cell with an error that says so.
void Cell::settle_after_fork() {
  try {
    check_cluster();
  } catch (const Error&) {
    settle({"", std::current_exception(), {}});
  }
}

Cell::Rare& Cell::rare() const {
  Rare* rare = rare_.load();
  if (rare != nullptr) return *rare;
  auto made = std::make_unique<Rare>();
  return rare_.compare_exchange_strong(rare, made.get()) ? *made.release() : *rare;
}

void Cell::follow(const std::shared_ptr<Cell>& other) {
  const MutexLock lock(rare().mutex);
  rare().followed = other;
}

std::shared_ptr<Cell> Cell::followed() const {
  Rare* const rare = rare_.load();
  if (rare == nullptr) return nullptr;
  const MutexLock lock(rare->mutex);
  return rare->followed.lock();
}

std::shared_ptr<Cell> Cell::origin() const {
  Rare* const rare = rare_.load();
  if (rare == nullptr) return nullptr;
  const MutexLock lock(rare->mutex);
  return rare->origin;
}

void Cell::note_read() {
  is_excused_ = true;
  if (const CellPtr first = origin()) first->is_excused_ = true;
}

// A task that the program has given up excuses the tasks after it, but not the others that have the same input.
void Cell::inherit_error(const CellPtr& input) {
  if (input->is_excused_) is_excused_ = true;
  CellPtr first = input->origin();
  if (!first) first = input;
  const MutexLock lock(rare().mutex);
  rare().origin = std::move(first);
}

bool Cell::has_unread_error() const {
  if (!settled() || !outcome_.error || is_excused_) return false;
  const CellPtr first = origin();
  return !first || !first->is_excused_;
}

void Cell::wait() const {
  note_wait();
  if (settled()) return;
  if (!wait_in_task(rare().mutex, rare().settled, std::nullopt, [this] { return settled(); })) throw_stopped();
}

bool Cell::wait_for(Interval time) const {
  note_wait();
  if (settled()) return true;
  const auto end = end_after(time);
  if (wait_in_task(rare().mutex, rare().settled, end, [this] { return settled(); })) return true;
  if (std::chrono::steady_clock::now() < end) throw_stopped();
  return false;
}

void note_submitted(const PortPtr& port, const CellPtr& cell) {
  TaskContext& context = task_context();
  if (context.host == nullptr) return;
  constexpr std::size_t kTidied = 1024;  // and again at each power of two
  const std::size_t size = context.submitted.size();
  if (size >= kTidied && std::has_single_bit(size)) {
    std::erase_if(context.submitted, [](const auto& one) { return one.second.expired(); });
  }
  context.submitted.emplace_back(port, cell);
}

void throw_stopped() {
  for (const auto& [port, cell] : std::exchange(task_context().submitted, {})) {
    const auto of = std::static_pointer_cast<TaskPort>(port.lock());
    const auto unwanted = std::static_pointer_cast<Cell>(cell.lock());
    if (of && unwanted && !unwanted->settled()) of->cancel(unwanted);
  }
  std::rethrow_exception(make_task_error(
      {TaskErrorKind::kCancelled, "", "asked to stop while it waited for other tasks", "this task", "", 0}));
}

void Encoded::add(const Outcome& outcome) {
  for (const auto& part : outcome.kept) kept.push_back({bytes.size() + part.at, part.value});
  bytes += outcome.bytes();
}

}  // namespace penstock::detail
