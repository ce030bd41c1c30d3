// Gives the elements in queues their sequence numbers, from which a join learns the order of a local graph. The header
// explains how a number such as 7.0.1 is built.
#include "runtime/graph/sequence/sequence_tracker.hpp"

#include <algorithm>

#include "penstock/detail/graph/node.hpp"
#include "runtime/graph/outcome_delivery.hpp"
#include "runtime/graph/sequence/node_sequence.hpp"

namespace penstock::detail {
namespace {

// A tracker with more numbers than this is crowded: see is_crowded().
constexpr std::size_t kMostSequenceNumbers = 65'536;

// The innermost RunScope of this thread, or null.
constinit thread_local RunScope* current_run = nullptr;

// Returns the first part of a number for an element that has no queue before it, or only empty ones. Its low 16 bits
// are the label of the queue, for label_of_first_queue().
std::uint64_t next_root(const SequenceTracker& first_queue) PENSTOCK_REQUIRES(sequence_mutex()) {
  static std::uint64_t count = 0;
  return ++count << 16U | first_queue.label();
}

}  // namespace

Mutex& sequence_mutex() {
  static auto* mutex = new Mutex;
  return *mutex;
}

Shared<SequenceTracker> track_sequence(NodeBase& node, bool keeps_order) {
  const MutexLock lock(shape_mutex());
  node.need_sequence().has_unordered_queue = !keeps_order;
  if (!keeps_order) return {};
  node.graph()->note_sequence_tracker();
  return node.need_sequence().tracker = Shared(new SequenceTracker);
}

// ---- tracker ------------------------------------------------------------------------------------

constinit std::atomic<std::uint64_t> SequenceTracker::changes{0};

SequenceTracker* SequenceTracker::earliest_of(const SequenceTrackers& trackers) {
  SequenceTracker* earliest = nullptr;
  for (const Shared<SequenceTracker>& each : trackers) {
    if (each->numbers_.empty()) continue;
    if (earliest == nullptr || each->numbers_.front() < earliest->numbers_.front()) earliest = each.get();
  }
  return earliest;
}

void SequenceTracker::plan(Use use, UpstreamQueues upstream) {
  note_change();
  use_ = use;
  upstream_ = std::move(upstream);
}

// Returns the tracker whose earliest number is the parent of a new one, or null. The nearest queues come first, because
// a queue further up may have an earlier number for a moment, while it pushes a run into its other branches.
SequenceTracker* SequenceTracker::find_parent() const {
  SequenceTracker* const of_fork = BranchScope::current_tracker();
  if (of_fork != nullptr && !of_fork->numbers_.empty() &&
      std::ranges::find(upstream_.nearest, of_fork, &Shared<SequenceTracker>::get) != upstream_.nearest.end())
    return of_fork;
  SequenceTracker* const nearest = earliest_of(upstream_.nearest);
  return nearest != nullptr ? nearest : earliest_of(upstream_.all);
}

void SequenceTracker::add_child_of(const SequenceTracker* owner, SequenceNumber& parent) {
  SequenceNumber& number = numbers_.emplace_back(parent);
  // In a fork, the rank of the branch becomes a part of the number. Rank 0 means that this queue belongs to the fork
  // itself, so the element keeps its number.
  if (owner == BranchScope::current_tracker()) {
    if (BranchScope::current->rank_ == 0) return;
    number.insert(number.end() - 1, BranchScope::current->rank_);
  }
  number.push_back(0);
  // The parent counts this child, so that its next child gets a later number.
  ++parent.back();
}

Reservation SequenceTracker::reserve_locked(std::size_t count) {
  note_change();
  const std::uint64_t first = first_ + numbers_.size();
  // If the elements are the run that this thread pushes, its RunScope numbers them. Otherwise they become children of
  // the earliest element upstream, or get new top-level numbers if there is none.
  if (count > 1 && current_run != nullptr && current_run->elements_ == count) {
    current_run->number_branch(*this);
  } else {
    SequenceTracker* const before = find_parent();
    for (std::size_t i = 0; i < count; ++i)
      before != nullptr ? add_child_of(before, before->numbers_.front()) : numbers_.push_back({next_root(*this), 0});
  }
  return {Shared(this), first, first + count};
}

// Releases the numbers with the indices from `first` to before `end`. If the earliest number is among them, the
// sequencers that wait for this queue are woken.
void SequenceTracker::release(std::uint64_t first, std::uint64_t end) {
  std::vector<std::shared_ptr<SequenceWaiter>> woken;
  {
    const MutexLock lock(sequence_mutex());
    for (std::uint64_t index = std::max(first, first_); index < end; ++index) at(index).clear();
    if (first > first_) return;
    note_change();
    for (; !numbers_.empty() && numbers_.front().empty(); ++first_) numbers_.pop_front();
    woken = take_waiters();
  }
  for (const auto& waiter : woken) waiter->wake();
}

std::vector<std::shared_ptr<SequenceWaiter>> SequenceTracker::take_waiters() {
  std::vector<std::shared_ptr<SequenceWaiter>> woken;
  for (std::shared_ptr<SequenceWaiter>& waiter : waiters_) {
    if (!std::exchange(waiter->is_woken, true)) woken.push_back(std::move(waiter));
  }
  waiters_.clear();
  return woken;
}

bool SequenceTracker::is_crowded() const {
  if (!is_used()) return false;
  const MutexLock lock(sequence_mutex());
  return numbers_.size() > kMostSequenceNumbers;
}

void SequenceTracker::notify_later(const std::shared_ptr<SequenceWaiter>& waiter) {
  if (std::ranges::find(waiters_, waiter) == waiters_.end()) waiters_.push_back(waiter);
}

// Makes the emit() wait until the pause ends. An element that has gone round a cycle, or that is emitted while a result
// is being delivered, must not wait. The join may be waiting for the elements behind it.
void SequenceTracker::hold(Delivery& delivery) {
  if (delivery.came_round() || OutcomeDelivery::in_progress() != nullptr) return;
  const MutexLock lock(sequence_mutex());
  if (pauses_ > 0) paused_.push_back(delivery.hold());
}

void SequenceTracker::resume() {
  std::vector<Delivery> resumed;  // their emit() calls continue after the lock
  const MutexLock lock(sequence_mutex());
  if (--pauses_ == 0) resumed.swap(paused_);
}

// ---- runs ---------------------------------------------------------------------------------------

void Reservation::subdivide() {
  if (!tracker_) return;
  const MutexLock lock(sequence_mutex());
  SequenceTracker::note_change();
  tracker_->at(first_).push_back(0);
}

void Reservation::advance() {
  if (!tracker_) return;
  UniqueLock lock(sequence_mutex());
  SequenceTracker::note_change();
  SequenceNumber& number = tracker_->at(first_);
  number.back() = 0;
  ++number[number.size() - 2];
  const auto woken = tracker_->take_waiters();
  lock.unlock();
  for (const auto& waiter : woken) waiter->wake();
}

RunScope::RunScope(std::size_t elements, Reservation reservation)
    : outer_(std::exchange(current_run, this)), elements_(elements), reservation_(std::move(reservation)) {}

// A run without numbers of its own counts as one child of its parent, but only now. Until now, the parent's number was
// earlier than those of all elements of the run, so no join could take one before the run had visited all branches.
RunScope::~RunScope() {
  current_run = outer_;
  if (!parent_tracker_) return;
  const MutexLock lock(sequence_mutex());
  SequenceTracker::note_change();
  if (parent_index_ == parent_tracker_->first_) ++parent_tracker_->at(parent_index_).back();
}

std::size_t RunScope::current_elements() { return current_run != nullptr ? current_run->elements_ : 1; }

void RunScope::number_branch(SequenceTracker& branch) {
  // If each element of the run has its own number, it gets a child of that number.
  if (reservation_ && reservation_.end_ - reservation_.first_ == elements_) {
    for (std::uint64_t index = reservation_.first_; index < reservation_.end_; ++index)
      branch.add_child_of(reservation_.tracker_.get(), reservation_.tracker_->at(index));
    return;
  }
  // Otherwise all elements share one parent, which the first branch finds. The index of the element comes before that
  // of the branch in each number, so all branches of one element sort before the next element.
  if (parent_.empty()) {
    parent_tracker_ = Shared(branch.find_parent());
    parent_index_ = parent_tracker_ ? parent_tracker_->first_ : 0;
    parent_ = parent_tracker_ ? parent_tracker_->numbers_.front() : SequenceNumber{next_root(branch)};
  }
  for (std::uint64_t element = 0; element < elements_; ++element) {
    SequenceNumber& number = branch.numbers_.emplace_back(parent_);
    number.insert(number.end(), {element, branches_, 0});
  }
  ++branches_;
}

// ---- forks --------------------------------------------------------------------------------------

constinit thread_local BranchScope* BranchScope::current = nullptr;

BranchScope::BranchScope(SequenceTracker* tracker) : outer_(std::exchange(current, this)), tracker_(tracker) {}

BranchScope::~BranchScope() { current = outer_; }

}  // namespace penstock::detail
