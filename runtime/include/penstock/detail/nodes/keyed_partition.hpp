// The node of s.partition(n, key). See nodes/partition.hpp.
#pragma once

#include <list>
#include <vector>

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/nodes/batch_tokens.hpp"
#include "penstock/detail/nodes/keyed.hpp"
#include "penstock/detail/state/saved_table.hpp"
#include "penstock/nodes/options.hpp"

namespace penstock::detail {

template <class T, class K>
struct BatchOfKey {
  const K* key = nullptr;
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
    Batches rest = std::exchange(batches_, {});
    by_key_.clear();
    for (Row& batch : rest) {
      batch.leave();
      if (options_.timeout) this->loop()->cancel(batch->timer);
    }
    for (Row& batch : rest) send(batch.take(), delivery);
  }
  std::size_t unflushed_elements() const override {
    std::size_t count = 0;
    for (const Row& batch : batches_) count += batch->elements.size();
    return count;
  }
  void hold_until_emitted(Delivery& probe) override {
    for (Row& batch : batches_) batch.change().tokens.hold(probe);
  }

  EventNanos on_watermark(EventNanos watermark, Delivery&) override {
    return batches_.empty() ? watermark : batches_.front()->watermark;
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
    const auto write = [&](Batch& batch) {
      if (!batch.elements.empty()) note_key(batch.elements.front());
      elements.all(batch.elements);
      transfer(batch);
    };
    rows_.saves(saved, batches_.size(), write, [&] {
      std::vector<T> all;
      elements.all(all);
      check_restored_batch(all.size(), n_);
      const K key = detail::key_of(key_, static_cast<const T&>(std::as_const(all).at(0)));
      note_key(all.front());
      if (saved.is_foreign_row() || by_key_.contains(key)) return;
      Batch& batch = begin(key)->change();
      batch.elements.swap(all);
      transfer(batch);
    });
    saved.counter(begun_);
  }
  void on_restored(Delivery&) override {
    // The numbers of batches from different shards say nothing about their order.
    batches_.sort([](const Row& a, const Row& b) {
      return a->watermark != b->watermark ? a->watermark < b->watermark : a->number < b->number;
    });
    for (auto batch = batches_.begin(); options_.timeout && batch != batches_.end(); ++batch)
      start_clock(batch, (*batch)->due_at);
  }

 private:
  using Batch = BatchOfKey<T, K>;
  using Row = typename SavedTable<Batch>::Row;
  using Batches = std::list<Row>;

  template <class U>
  void add(const K& key, U&& value, Delivery& delivery) {
    const auto found = by_key_.find(Hashable<K> ? checked_key(key) : key);
    const auto batch = found != by_key_.end() ? found->second : begin(key);
    Batch& open = batch->change();
    try {
      open.elements.push_back(std::forward<U>(value));
    } catch (...) {
      if (open.elements.empty()) take(batch);
      throw;
    }
    open.tokens.add(delivery);
    if (open.elements.size() >= n_) return send_one(batch, delivery);
    if (open.elements.size() == 1 && options_.timeout) start_clock(batch, this->loop()->now() + *options_.timeout);
    if (options_.max_keys && by_key_.size() > *options_.max_keys) return send_one(batches_.begin(), delivery);
    due_batches_.wait_while_busy(delivery);
  }

  typename Batches::iterator begin(const K& key) {
    Batches begun;
    const auto batch = begun.emplace(begun.end(), rows_);
    Batch& made = batch->change();
    made.watermark = this->input_watermark();
    made.number = ++begun_;
    made.key = &by_key_.try_emplace(key, batch).first->first;
    batches_.splice(batches_.end(), begun);
    return batch;
  }

  Batch take(typename Batches::iterator batch) {
    if (options_.timeout) this->loop()->cancel((*batch)->timer);
    Batch taken = batch->take();
    by_key_.erase(by_key_.find(*taken.key));
    batches_.erase(batch);
    return taken;
  }

  void send(Batch batch, Delivery& delivery) {
    const WithStamp all(delivery, batch.tokens.take());
    this->push_down(std::move(batch.elements), delivery);
  }

  void send_one(typename Batches::iterator batch, Delivery& delivery) {
    send(take(batch), delivery);
    this->release_watermark(delivery);
  }

  void start_clock(typename Batches::iterator batch, TimePoint due) {
    Batch& open = batch->change();
    open.flight = Flight(this->graph());
    open.due_at = due;
    open.timer = this->loop()->call_at(due, this->while_alive([this, batch] {
      batch->change().due = true;
      send_due();
    }));
  }

  // Sends due batches one at a time. All have the same timeout, so they become due in the order in which they began.
  void send_due() {
    while (!due_batches_.busy() && !batches_.empty() && batches_.front()->due) {
      Batch batch = take(batches_.begin());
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
  SavedTable<Batch> rows_;
  Batches batches_;  // in the order of their first elements
  KeyMap<K, typename Batches::iterator> by_key_;
  OneByOne due_batches_;
  std::uint64_t begun_ = 0;
};

}  // namespace penstock::detail
