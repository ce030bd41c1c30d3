// The node of s.partition(n, key). See nodes/partition.hpp.
#pragma once

#include <vector>

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/nodes/batch_tokens.hpp"
#include "penstock/detail/nodes/keyed.hpp"
#include "penstock/detail/state/keyed_state.hpp"
#include "penstock/nodes/options.hpp"

namespace penstock::detail {

template <class T>
struct BatchOfKey {
  std::vector<T> elements = {};
  BatchTokens tokens = {};
  Loop::Timer timer = {};
  bool due = false;
  TimePoint due_at = {};
  std::uint64_t number = 0;         // in the order of their first elements
  EventNanos watermark = kUntimed;  // when it began
  Flight flight = {};               // set if there is a timeout; without one, drain() does not wait for batches
};

template <class T, class Key>
class KeyedPartitionNode : public Operator<KeyedPartitionNode<T, Key>, T, std::vector<T>> {
  using K = KeyOf<Key, T>;

 public:
  KeyedPartitionNode(NodeContext context, std::size_t n, Key key, const PartitionOptions& options)
      : Operator<KeyedPartitionNode, T, std::vector<T>>(std::move(context), "partition", kWindowingNode),
        n_(n),
        key_(std::move(key)),
        options_(options) {}

  void start() override {
    if (options_.timeout) this->need_loop(options_.loop);
  }

  void show_key(const Upstreams&, const void* element, ElementObserver& samples) const override {
    detail::count_key_of<K, T>(samples, key_, element);
  }

  template <class U>
  void receive(U&& value, Delivery& delivery) {
    call_key(*this, delivery, key_, std::as_const(value),
             [&](const K& key) { add(key, std::forward<U>(value), delivery); });
  }

  // Takes all batches first, because elements that come back through a cycle start new ones.
  void flush(Delivery& delivery) {
    [[maybe_unused]] const auto rows = batches_.take_all();
    const LinkedList<Row> rest = std::exchange(by_age_, {});
    for (Row* batch = rest.first(); batch != nullptr; batch = rest.after(batch)) {
      batch->leave();
      if (options_.timeout) this->loop()->cancel((*batch)->timer);
    }
    for (Row* batch = rest.first(); batch != nullptr; batch = rest.after(batch)) send(batch->take(), delivery);
  }
  std::size_t unflushed_elements() const override {
    std::size_t count = 0;
    for (const auto& [key, batch] : batches_) count += batch->elements.size();
    return count;
  }
  void hold_until_emitted(Delivery& probe) override {
    for (Row* batch = by_age_.first(); batch != nullptr; batch = by_age_.after(batch))
      batch->change().tokens.hold(probe);
  }

  EventNanos on_watermark(EventNanos watermark, Delivery&) override {
    return by_age_.empty() ? watermark : oldest()->watermark;
  }

  // The key of a batch comes from its first element.
  void saves(SavedState& saved) override {
    const auto elements = saved.elements<T>(*this);
    saved.divides_by(&hash_key_at<K>);
    const auto note_key = [&](const T& value) {
      saved.row_key([&] { return hash_as_key<K>(detail::key_of(key_, value)); });
    };
    const auto transfer = [&](Batch& batch) {
      batch.tokens.saves(saved);
      saved.numbers(batch.number, batch.watermark);
      saved.due_time(batch.due_at, options_.timeout.has_value());
    };
    const auto write = [&](const Row& /*row*/, Batch& batch) {
      if (!batch.elements.empty()) note_key(batch.elements.front());
      elements.all(batch.elements);
      transfer(batch);
    };
    std::vector<T> loaded;
    const auto read_key = [&] {
      elements.all(loaded);
      check_restored_batch(loaded.size(), n_);
      K key = detail::key_of(key_, static_cast<const T&>(std::as_const(loaded).at(0)));
      note_key(loaded.front());
      return key;
    };
    batches_.saves_with_own_keys(saved, write, read_key, [&](const K& key) {
      Batch& batch = begin(key).change();
      batch.elements.swap(loaded);
      transfer(batch);
    });
    saved.counter(begun_);
  }
  void on_restored(Delivery&) override {
    // The numbers of batches from different shards say nothing about their order.
    by_age_.sort([](const ListLinks& first, const ListLinks& second) {
      const Batch& a = *static_cast<const Row&>(first);
      const Batch& b = *static_cast<const Row&>(second);
      return a.watermark != b.watermark ? a.watermark < b.watermark : a.number < b.number;
    });
    for (Row* batch = by_age_.first(); options_.timeout && batch != nullptr; batch = by_age_.after(batch))
      start_clock(*batch, (*batch)->due_at);
  }

 private:
  using Batch = BatchOfKey<T>;
  using Row = ListedRow<K, Batch>;

  Row& oldest() const { return *by_age_.first(); }

  template <class U>
  void add(const K& key, U&& value, Delivery& delivery) {
    const auto found = batches_.find(Hashable<K> ? checked_key(key) : key);
    Row& batch = found != batches_.end() ? found->second : begin(key);
    Batch& open = batch.change();
    try {
      open.elements.push_back(std::forward<U>(value));
    } catch (...) {
      if (open.elements.empty()) take(batch);
      throw;
    }
    open.tokens.add(delivery);
    if (open.elements.size() >= n_) return send_one(batch, delivery);
    if (open.elements.size() == 1 && options_.timeout) start_clock(batch, this->loop()->now() + *options_.timeout);
    if (options_.max_keys && batches_.size() > *options_.max_keys) return send_one(oldest(), delivery);
    due_batches_.wait_while_busy(delivery);
  }

  Row& begin(const K& key) {
    Row& batch = batches_.emplace(key);
    by_age_.push_back(batch);
    Batch& made = batch.change();
    made.watermark = this->input_watermark();
    made.number = ++begun_;
    return batch;
  }

  Batch take(Row& batch) {
    if (options_.timeout) this->loop()->cancel(batch->timer);
    Batch taken = batch.take();
    by_age_.erase(batch);
    batches_.erase(batch);
    return taken;
  }

  void send(Batch batch, Delivery& delivery) {
    const WithStamp all(delivery, batch.tokens.take());
    this->push_down(std::move(batch.elements), delivery);
  }

  void send_one(Row& batch, Delivery& delivery) {
    send(take(batch), delivery);
    this->release_watermark(delivery);
  }

  void start_clock(Row& batch, TimePoint due) {
    Batch& open = batch.change();
    open.flight = Flight(this->graph());
    open.due_at = due;
    open.timer = this->loop()->call_at(due, this->while_alive([this, &batch] {
      batch.change().due = true;
      send_due();
    }));
  }

  // Sends due batches one at a time. All have the same timeout, so they become due in the order in which they began.
  void send_due() {
    while (!due_batches_.busy() && !by_age_.empty() && oldest()->due) {
      Batch batch = take(oldest());
      due_batches_.deliver(
          *this, batch.tokens.take(),
          [&](Delivery& d) {
            this->push_down(std::move(batch.elements), d);
            this->release_watermark(d);
          },
          method<&KeyedPartitionNode::send_due>(this));
    }
  }

  const std::size_t n_;
  const Key key_;
  const PartitionOptions options_;
  KeyedState<K, Batch, Row> batches_;
  LinkedList<Row> by_age_;  // in the order of their first elements
  OneByOne due_batches_;
  std::uint64_t begun_ = 0;
};

}  // namespace penstock::detail
