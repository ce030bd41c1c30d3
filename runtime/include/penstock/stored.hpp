// Stored<T>: a queue for the elements that a custom node (own_node.hpp) keeps for later.
//
// It keeps the token and the event time of each element, and gives them back when the element leaves. Snapshots write only the
// elements that are new. The node passes three of its functions on to the queue, as in the example.
//
// Parameters:
// - node: the node that has the queue as a member.
// - max_size: the most elements in the queue. Default: 1,000,000.
//
// Errors: push() throws if the queue is full. That counts as a reached limit: see Unavailable in error.hpp.
//
// Thread safety: use it only in the functions of its node.
//
// Example:
//
//   class Late : public penstock::Operator<Late, int, int> {   // emits an element when three more have come
//    public:
//     explicit Late(const penstock::NodeContext& context) : Operator(context, "late") {}
//
//     void receive(int value, penstock::Delivery& delivery) {
//       queue_.push(value, delivery);
//       if (queue_.size() > 3) emit_oldest(delivery);
//     }
//     void flush(penstock::Delivery& delivery) {
//       while (!queue_.empty()) emit_oldest(delivery);
//     }
//
//     std::size_t unflushed_elements() const override { return queue_.size(); }
//     penstock::EventNanos on_watermark(penstock::EventNanos watermark, penstock::Delivery&) override {
//       return queue_.hold_back(watermark);
//     }
//     void saves(penstock::SavedState& saved) override { queue_.saves(saved); }
//
//    private:
//     void emit_oldest(penstock::Delivery& delivery) {
//       queue_.pop(delivery, [&](int value) { push_down(value, delivery); });
//     }
//
//     penstock::Stored<int> queue_{*this};
//   };
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <utility>
#include <vector>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/state/saved_table.hpp"
#include "penstock/saved_state.hpp"
#include "penstock/size.hpp"

namespace penstock {

// The elements that a custom node keeps for later, with their tokens and event times.
template <class T>
class Stored {
 public:
  // Throws Error if max_size is 0 or negative.
  explicit Stored(detail::NodeBase& node, Size max_size = 1'000'000)
      : node_(node), max_size_(max_size.at_least(1, "Stored: max_size")) {}

  // The number of elements.
  std::size_t size() const { return rows_.size(); }
  // Whether there is no element.
  bool empty() const { return rows_.empty(); }
  // An element, counted from the oldest.
  const T& operator[](std::size_t index) const { return rows_[index]->value; }

  // Adds an element, with the stamp of its delivery. Its emit() does not wait.
  void push(T value, const detail::Delivery& delivery) {
    if (size() >= max_size_) detail::throw_queue_is_full(node_, size());
    add(std::move(value), delivery.stamp());
  }

  // Removes the oldest element, and calls use(element). Meanwhile `delivery` has the element's stamp. Then the watermark follows.
  template <class Use>
  void pop(detail::Delivery& delivery, Use&& use) {
    Entry oldest = take();
    pass(std::move(oldest.stamp), delivery, [&] { use(std::move(oldest.value)); });
  }
  // The same for the `count` oldest elements, or all if there are fewer. use() gets a std::vector<T>, and `delivery` has all
  // of their tokens and their latest time.
  template <class Use>
  void pop(std::size_t count, detail::Delivery& delivery, Use&& use) {
    std::vector<T> values;
    detail::Stamp stamp;
    while (values.size() < count && !empty()) {
      Entry oldest = take();
      stamp.add(oldest.stamp);
      values.push_back(std::move(oldest.value));
    }
    pass(std::move(stamp), delivery, [&] { use(std::move(values)); });
  }

  // Returns the watermark for the node to pass on, at which no stored element is late.
  detail::EventNanos hold_back(detail::EventNanos watermark) const {
    return earliest_.empty() ? watermark : std::min(watermark, earliest_.front());
  }

  // Saves or loads the elements and their times.
  void saves(SavedState& saved) {
    const auto values = saved.type<T>();
    const auto write = [&](Entry& entry) {
      values.write(entry.value);
      saved.numbers(entry.stamp.time);
    };
    const auto read = [&] {
      T value = values.read();
      add(std::move(value), {Token(), static_cast<detail::EventNanos>(saved.number(0))});
    };
    table_.saves(saved, size(), write, read);
  }

 private:
  struct Entry {
    T value;
    detail::Stamp stamp;
  };

  void add(T value, detail::Stamp stamp) {
    const detail::EventNanos time = stamp.time;
    rows_.emplace_back(table_, std::move(value), std::move(stamp));
    if (time == detail::kUntimed) return;
    while (!earliest_.empty() && earliest_.back() > time) earliest_.pop_back();
    earliest_.push_back(time);
  }

  Entry take() {
    Entry oldest = rows_.front().take();
    rows_.pop_front();
    if (!earliest_.empty() && earliest_.front() == oldest.stamp.time) earliest_.pop_front();
    return oldest;
  }

  void pass(detail::Stamp stamp, detail::Delivery& delivery, absl::FunctionRef<void()> use) {
    const detail::WithStamp own(delivery, std::move(stamp));
    use();
    node_.release_watermark(delivery);
  }

  detail::NodeBase& node_;
  const std::size_t max_size_;
  detail::SavedTable<Entry> table_;
  std::deque<typename detail::SavedTable<Entry>::Row> rows_;
  // The sliding minimum of the event times in the queue: it has the time of each element after which no element with an
  // earlier time was added. So its front is the earliest time of all.
  std::deque<detail::EventNanos> earliest_;
};

}  // namespace penstock
