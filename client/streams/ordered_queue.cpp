#include "client/streams/ordered_queue.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace penstock::detail {

void OrderedQueue::push(TicketPtr ticket, CellPtr cell, std::uint64_t key) {
  {
    const MutexLock lock(mutex_);
    if (abandoned_) return;
    Item item{std::move(ticket), cell, {}};
    if (order_ == Order::kArrival) {
      items_.push_back(std::move(item));
    } else {
      ++last_number_;
      if (order_ == Order::kCompletion) key = last_number_;
      pending_.emplace(std::pair{key, last_number_}, std::move(item));
    }
  }
  if (order_ == Order::kArrival) {
    cell->watch([self = shared_from_this()] { self->look(); });
  } else {
    cell->watch([self = shared_from_this(), key] { self->completed(key); });
  }
}

// The cell of an element with this key has settled.
void OrderedQueue::completed(std::uint64_t key) {
  {
    const MutexLock lock(mutex_);
    auto first = pending_.lower_bound({key, 0});
    while (first != pending_.end() && first->first.first == key && first->second.cell->settled()) {
      auto marks = items_.end();  // they follow all elements
      while (marks != items_.begin() && std::prev(marks)->cell == nullptr) --marks;
      items_.insert(marks, std::move(first->second));
      first = pending_.erase(first);
    }
  }
  look();
}

void OrderedQueue::push_state(std::string value) {
  append({nullptr, std::make_shared<Cell>(Outcome{std::move(value), nullptr, {}}), {}, {}, true});
}

void OrderedQueue::push_mark(Mark mark, Delivery delivery) { append({nullptr, nullptr, std::move(delivery), mark}); }

void OrderedQueue::append(Item item) {
  {
    const MutexLock lock(mutex_);
    if (abandoned_) return;
    items_.push_back(std::move(item));
  }
  look();
}

bool OrderedQueue::first_is_settled() const {
  if (items_.empty()) return false;
  const auto& first = items_.front();
  return first.cell == nullptr ? pending_.empty() : first.cell->settled();
}

void OrderedQueue::look() {
  {
    const MutexLock lock(mutex_);
    if (announced_ || !first_is_settled()) return;
    announced_ = true;
  }
  ready_();
}

std::optional<OrderedQueue::Item> OrderedQueue::pop() {
  const MutexLock lock(mutex_);
  if (!first_is_settled()) {
    announced_ = false;
    return std::nullopt;
  }
  Item item = std::move(items_.front());
  items_.pop_front();
  return item;
}

std::size_t OrderedQueue::size() const {
  const MutexLock lock(mutex_);
  const auto is_element = [](const Item& item) { return item.cell != nullptr; };
  return pending_.size() + static_cast<std::size_t>(std::count_if(items_.begin(), items_.end(), is_element));
}

OrderedQueue::Settled OrderedQueue::settled() const {
  const MutexLock lock(mutex_);
  const auto is_settled = [](const Item& item) { return item.cell != nullptr && item.cell->settled(); };
  const auto ready = std::count_if(items_.begin(), items_.end(), is_settled);
  const auto held =
      std::count_if(pending_.begin(), pending_.end(), [&](auto& each) { return is_settled(each.second); });
  return {static_cast<std::size_t>(ready + held), first_is_settled()};
}

std::vector<CellPtr> OrderedQueue::abandon() {
  std::deque<Item> items;  // destroyed without the lock, because tickets and deliveries call back
  std::vector<CellPtr> cells;
  {
    const MutexLock lock(mutex_);
    abandoned_ = true;
    items.swap(items_);
    for (auto& [key, item] : pending_) items.push_back(std::move(item));
    pending_.clear();
  }
  for (auto& item : items) {
    if (item.cell) cells.push_back(item.cell);
  }
  return cells;
}

}  // namespace penstock::detail
