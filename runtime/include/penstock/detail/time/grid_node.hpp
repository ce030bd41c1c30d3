// The node of tumbling() and hopping().
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "penstock/detail/time/grid.hpp"
#include "penstock/detail/time/window_node.hpp"

namespace penstock::detail {

template <class T, class Key, class F>
class GridNode : public EventWindowNode<GridNode<T, Key, F>, T, Key, F> {
  using Base = EventWindowNode<GridNode, T, Key, F>;
  using K = typename Base::K;
  using Window = typename Base::Window;

 public:
  GridNode(const NodeContext& context, const Grid& grid, Key key, F fold)
      : Base(context, grid.kind, grid.options.allowed_lateness, grid.options.max_windows, std::move(key),
             std::move(fold)),
        grid_(grid) {}

  template <class U>
  void receive(U&& value, Delivery& delivery) {
    const EventNanos time = required_time(*this, delivery);
    if (recent_ != nullptr && time >= recent_->start && time < recent_->end) [[likely]] {
      add(*recent_, detail::invoke(this->key_, std::as_const(value)), this->fold_.input(value, time), delivery);
      return;
    }
    const Grid::Numbers numbers = grid_.windows_at(time);
    if (numbers.first > numbers.last) return;
    if (!this->is_dropped(grid_.end(numbers.last))) return add_to_all(numbers, value, time, delivery);
    this->late_.template take<T>(*this, std::forward<U>(value), this->figures_.watermark(), delivery);
  }

  void close_until(EventNanos watermark, Delivery& delivery) {
    if (panes_.empty() || panes_.begin()->second.end > watermark) return;
    for (auto pane = panes_.lower_bound(next_); pane != panes_.end() && pane->second.end <= watermark;
         pane = panes_.lower_bound(next_)) {
      next_ = pane->first + 1;
      if (!pane->second.is_emitted) emit(pane, delivery);
    }
    while (!panes_.empty() && panes_.begin()->second.is_emitted && this->is_dropped(panes_.begin()->second.end))
      drop(panes_.begin());
  }

  void saves(SavedState& saved) override {
    grid_.saves(saved);
    const auto windows = this->begin_saving(saved);
    const auto write = [&](void* entry, const void* pane) {
      saved.number(static_cast<std::uint64_t>(static_cast<const Pane*>(pane)->number));
      windows.write(static_cast<Entry*>(entry)->first, static_cast<Entry*>(entry)->second);
    };
    saved.rows(this->rows_, this->figures_.open(), write, [&] {
      Pane& pane = pane_of(static_cast<std::int64_t>(saved.number(0)));
      saved.require(pane.end > kUntimed && pane.number < INT64_MAX);
      K key = windows.keys.read();
      const auto [entry, is_new] = pane.windows.emplace(std::move(key), windows.read());
      if (!is_new) throw Error("the upgrade gives two windows the same key");
      this->figures_.set_open(this->figures_.open() + 1);
      touch(pane, *entry);
    });
  }

 private:
  using Entry = std::pair<const K, Window>;
  // The windows of all keys that have the same bounds.
  struct Pane {
    std::int64_t number;
    EventNanos start;
    EventNanos end;
    bool is_emitted;
    KeyMap<K, Window> windows = {};
  };
  using Panes = std::map<std::int64_t, Pane>;

  void touch(Pane& pane, Entry& entry) { this->rows_.touch(entry.second.row, &entry, &pane); }

  Window& add(Pane& pane, const K& key, const typename F::Input& input, const Delivery& delivery) {
    if (const auto found = pane.windows.find(checked_key(key)); found != pane.windows.end()) [[likely]] {
      touch(pane, *found);
      this->add_to(found->second, input, delivery);
      return found->second;
    }
    this->require_room(1);
    Entry& entry = *pane.windows.emplace(key, this->new_window(input, delivery)).first;
    this->figures_.set_open(this->figures_.open() + 1);
    touch(pane, entry);
    return entry.second;
  }

  void add_to_all(Grid::Numbers numbers, const T& value, EventNanos time, Delivery& delivery) {
    const K& key = detail::invoke(this->key_, value);
    const auto input = this->fold_.input(value, time);
    while (this->is_dropped(grid_.end(numbers.first))) ++numbers.first;
    require_room_in_all(numbers, checked_key(key));
    DueResults<typename Base::Out> revisions;
    for (std::int64_t number = numbers.first; number <= numbers.last; ++number) {
      Pane& pane = pane_of(number);
      Window& window = add(pane, key, input, delivery);
      if (pane.is_emitted) this->add_result(revisions, pane.start, pane.end, key, window, delivery);
      if (!pane.is_emitted && !grid_.overlaps()) recent_ = &pane;
    }
    revisions.push(*this, delivery);
  }

  // An element counts in all of its windows or in none.
  void require_room_in_all(Grid::Numbers numbers, const K& key) const {
    auto missing = static_cast<std::size_t>(numbers.last - numbers.first + 1);
    if (this->figures_.open() + missing <= grid_.options.max_windows) return;
    for (auto pane = panes_.lower_bound(numbers.first); pane != panes_.end() && pane->first <= numbers.last; ++pane)
      missing -= pane->second.windows.count(key);
    this->require_room(missing);
  }

  Pane& pane_of(std::int64_t number) {
    const auto next = panes_.lower_bound(number);
    if (next != panes_.end() && next->first == number) return next->second;
    const EventNanos end = grid_.end(number);
    return panes_.emplace_hint(next, number, Pane{number, grid_.start(number), end, end <= this->figures_.watermark()})
        ->second;
  }

  void emit(typename Panes::iterator entry, Delivery& delivery) {
    Pane& pane = entry->second;
    pane.is_emitted = true;
    recent_ = nullptr;
    std::vector<Entry*> order;
    order.reserve(pane.windows.size());
    for (auto& window : pane.windows) order.push_back(&window);
    std::sort(order.begin(), order.end(),
              [](const auto* a, const auto* b) { return Base::comes_first(a->first, a->second, b->first, b->second); });
    DueResults<typename Base::Out> due;
    for (auto* const window : order)
      this->add_result(due, pane.start, pane.end, window->first, window->second, delivery);
    if (this->is_dropped(pane.end)) {
      drop(entry);
    } else {
      for (Entry* const window : order) touch(pane, *window);
    }
    due.push(*this, delivery);
  }

  // The tokens are released last, because their callbacks may emit.
  void drop(typename Panes::iterator entry) {
    const auto dropped = panes_.extract(entry);
    if (this->saving() != nullptr) {
      for (Entry& window : dropped.mapped().windows) this->rows_.erase(window.second.row);
    }
    this->figures_.set_open(this->figures_.open() - dropped.mapped().windows.size());
  }

  const Grid grid_;
  Panes panes_;
  std::int64_t next_ = INT64_MIN;  // all panes before this one are emitted
  Pane* recent_ = nullptr;         // an open one that overlaps no other
};

}  // namespace penstock::detail
