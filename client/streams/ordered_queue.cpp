#include "client/streams/ordered_queue.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace penstock::detail {

void OrderedQueue::push(Ticket ticket, CellPtr cell, std::uint64_t key) {
  if (order_ == Order::kKey && ticket.size() > 1) {
    for (CellPtr& each : cells_of_each(cell, ticket.size())) {
      const std::uint64_t its_key = ticket.origin().key;
      push(ticket.take(1), std::move(each), its_key);
    }
    return;
  }
  {
    const MutexLock lock(mutex_);
    if (abandoned_) return;
    Item item{std::move(ticket), cell};
    if (order_ == Order::kArrival) {
      items_.push_back(std::move(item));
    } else if (behind_cut_) {
      behind_cut_->emplace_back(std::move(item), key);
      return;
    } else {
      key = add_pending(std::move(item), key);
    }
  }
  watch(cell, key);
}

std::uint64_t OrderedQueue::add_pending(Item item, std::uint64_t key) {
  ++last_number_;
  if (order_ == Order::kCompletion) key = last_number_;
  item.overtakes = true;
  if (item.ticket.stamp().time != kUntimed) {
    item.overtakes = !is_behind_watermark(item.ticket);
    turns_.emplace(item.turn = last_number_, Turn{.key = key});
  }
  pending_.emplace(std::pair{key, last_number_}, std::move(item));
  return key;
}

bool OrderedQueue::is_behind_watermark(const Ticket& ticket) const {
  for (std::size_t i = 0; i < ticket.size(); ++i) {
    if (ticket.stamp(i).time < std::max(watermark_, ticket.origin(i).watermark)) return true;
  }
  return false;
}

void OrderedQueue::watch(const CellPtr& cell, std::uint64_t key) {
  if (order_ == Order::kArrival) {
    cell->watch([self = shared_from_this()] { self->look(); });
  } else {
    cell->watch([self = shared_from_this(), key] { self->completed(key); });
  }
}

// The cell of an element or a run with this key has settled.
void OrderedQueue::completed(std::uint64_t key) {
  Added added;                 // parts of a run, which complete separately
  std::vector<Item> replaced;  // watermarks; destroyed without the lock
  {
    const MutexLock lock(mutex_);
    release_finished(key, added, replaced);
    // The oldest element may have waited only for its turn.
    for (std::uint64_t tried = 0; !turns_.empty() && turns_.begin()->first != tried;) {
      tried = turns_.begin()->first;
      release_finished(turns_.begin()->second.key, added, replaced);
    }
  }
  for (const auto& [cell, number] : added) watch(cell, number);
  look();
}

void OrderedQueue::release_finished(std::uint64_t key, Added& added, std::vector<Item>& replaced) {
  auto first = pending_.lower_bound({key, 0});
  while (first != pending_.end() && first->first.first == key && first->second.cell->settled()) {
    if (!first->second.overtakes && turns_.begin()->first != first->second.turn) return;
    Item item = std::move(first->second);
    first = pending_.erase(first);
    const std::uint64_t turn = item.turn;
    const auto parts = item.overtakes ? parts_of(item.cell, item.ticket.size()) : std::vector<Run::Part>();
    for (const Run::Part& part : parts) {
      added.emplace_back(part.cell, ++last_number_);
      pending_.emplace(
          std::pair{last_number_, last_number_},
          Item{.ticket = item.ticket.take(part.elements), .cell = part.cell, .turn = turn, .overtakes = true});
    }
    if (!parts.empty()) {
      if (turn != 0) turns_.at(turn).parts += parts.size() - 1;
      return;
    }
    release(std::move(item));
    if (turn != 0) end_turn(turn, replaced);
  }
}

void OrderedQueue::end_turn(std::uint64_t number, std::vector<Item>& replaced) {
  const auto turn = turns_.find(number);
  if (--turn->second.parts > 0) return;
  if (turn->second.watermark && turn == turns_.begin()) {
    release(*std::move(turn->second.watermark));
  } else if (turn->second.watermark) {
    auto earlier = std::exchange(std::prev(turn)->second.watermark, std::move(turn->second.watermark));
    if (earlier) replaced.push_back(*std::move(earlier));
  }
  turns_.erase(turn);
}

void OrderedQueue::release(Item item) {
  auto marks = items_.end();  // those that follow all elements
  while (marks != items_.begin() && std::prev(marks)->cell == nullptr && !std::prev(marks)->mark.is_watermark())
    --marks;
  items_.insert(marks, std::move(item));
}

void OrderedQueue::push_state(std::string value) {
  append({{}, std::make_shared<Cell>(Outcome{std::move(value), nullptr, {}}), {}, {}, true});
}

void OrderedQueue::push_mark(Mark mark, Delivery delivery) {
  std::vector<Item> replaced;  // destroyed without the lock
  {
    const MutexLock lock(mutex_);
    if (abandoned_) return;
    add_mark({{}, nullptr, std::move(delivery), mark}, replaced);
  }
  look();
}

void OrderedQueue::add_mark(Item item, std::vector<Item>& replaced) {
  const auto is_watermark = [](const Item& other) { return other.cell == nullptr && other.mark.is_watermark(); };
  if (behind_cut_) {
    if (item.mark.is_watermark() && !behind_cut_->empty() && is_watermark(behind_cut_->back().first))
      return replaced.push_back(std::exchange(behind_cut_->back().first, std::move(item)));
    behind_cut_->emplace_back(std::move(item), 0);
  } else if (!item.mark.is_watermark()) {
    if (item.mark.is_cut() && order_ != Order::kArrival) behind_cut_.emplace();
    items_.push_back(std::move(item));
  } else {
    watermark_ = item.mark.time;
    if (!turns_.empty()) {
      if (auto earlier = std::exchange(turns_.rbegin()->second.watermark, std::move(item)))
        replaced.push_back(*std::move(earlier));
    } else if (!items_.empty() && is_watermark(items_.back())) {
      replaced.push_back(std::exchange(items_.back(), std::move(item)));
    } else {
      items_.push_back(std::move(item));
    }
  }
}

void OrderedQueue::open_behind_cut(Added& added, std::vector<Item>& replaced) {
  auto waiting = *std::exchange(behind_cut_, std::nullopt);
  for (auto& [item, key] : waiting) {
    if (item.cell == nullptr) {
      add_mark(std::move(item), replaced);
    } else if (behind_cut_) {
      behind_cut_->emplace_back(std::move(item), key);
    } else {
      CellPtr cell = item.cell;
      added.emplace_back(std::move(cell), add_pending(std::move(item), key));
    }
  }
}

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
  return first.cell == nullptr ? first.mark.is_watermark() || pending_.empty() : first.cell->settled();
}

void OrderedQueue::look() {
  {
    const MutexLock lock(mutex_);
    if (announced_ || !first_is_settled()) return;
    announced_ = true;
  }
  ready_();
}

// Replaces the first item, which has settled, with its parts. Returns their cells.
std::vector<CellPtr> OrderedQueue::divide_first() {
  std::vector<Item> items;
  std::vector<CellPtr> cells;
  Item& whole = items_.front();
  for (const Run::Part& part : parts_of(whole.cell, whole.ticket.size())) {
    items.push_back({whole.ticket.take(part.elements), part.cell});
    cells.push_back(part.cell);
  }
  if (cells.empty()) return cells;
  items_.pop_front();
  items_.insert(items_.begin(), std::make_move_iterator(items.begin()), std::make_move_iterator(items.end()));
  return cells;
}

std::optional<OrderedQueue::Item> OrderedQueue::pop(std::size_t most) {
  while (true) {
    std::vector<CellPtr> parts;
    {
      UniqueLock lock(mutex_);
      if (!first_is_settled()) {
        announced_ = false;
        return std::nullopt;
      }
      parts = divide_first();
      if (parts.empty()) {
        if (items_.front().ticket.size() > most) return items_.front().take(most);
        Item item = std::move(items_.front());
        items_.pop_front();
        if (!behind_cut_ || !item.mark.is_cut()) return item;
        Added added;
        std::vector<Item> replaced;
        open_behind_cut(added, replaced);
        lock.unlock();
        for (const auto& [cell, key] : added) watch(cell, key);
        return item;
      }
    }
    for (const CellPtr& part : parts) {
      if (!part->settled()) watch(part, 0);
    }
  }
}

std::size_t OrderedQueue::count(bool only_settled) const {
  const auto elements_of = [only_settled](const Item& item) -> std::size_t {
    return item.cell != nullptr && (!only_settled || item.cell->settled()) ? item.ticket.size() : 0;
  };
  std::size_t elements = 0;
  for (const Item& item : items_) elements += elements_of(item);
  for (const auto& [key, item] : pending_) elements += elements_of(item);
  if (!behind_cut_) return elements;
  for (const auto& [item, key] : *behind_cut_) elements += elements_of(item);
  return elements;
}

std::size_t OrderedQueue::size() const {
  const MutexLock lock(mutex_);
  return count(false);
}

OrderedQueue::Settled OrderedQueue::settled() const {
  const MutexLock lock(mutex_);
  return {count(true), first_is_settled()};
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
    if (auto behind = std::exchange(behind_cut_, std::nullopt)) {
      for (auto& [item, key] : *behind) items.push_back(std::move(item));
    }
    for (auto& [number, turn] : std::exchange(turns_, {})) {
      if (turn.watermark) items.push_back(*std::move(turn.watermark));
    }
  }
  for (auto& item : items) {
    if (item.cell) cells.push_back(item.cell);
  }
  return cells;
}

}  // namespace penstock::detail
