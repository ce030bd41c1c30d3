// Decides when map_batches() calls its function, and splits a batch that fails until only the bad elements fail.
#include "penstock/detail/nodes/batcher.hpp"

#include <string>
#include <utility>

#include "penstock/error.hpp"

namespace penstock::detail {

void check_batch_options(const BatchOptions& options) {
  options.size.at_least(1, "map_batches(): size");
  options.timeout.not_negative("map_batches(): timeout");
}

Batcher::Batcher(NodeBase& node, const BatchOptions& options)
    : node_(node), size_(options.size), timeout_(options.timeout) {}
Batcher::~Batcher() = default;

void Batcher::entered(Delivery& delivery) {
  stamps_.push_back(delivery.stamp());
  backlog_.entered(node_.graph());
  if (++open_ == size_) return close_batch(delivery);
  if (open_ == 1) {
    timer_ = node_.loop()->call_at(node_.loop()->now() + timeout_, node_.while_alive([this] {
      is_due_ = true;
      send_due();
    }));
  }
  // No emit() waits for a batch that the timer has closed. So new elements wait while it is delivered, which keeps
  // back-pressure.
  due_batches_.wait_while_busy(delivery);
}

void Batcher::pass_mark(Mark mark, Delivery& delivery) {
  if (open_ > 0 && !mark.is_watermark()) close_batch(delivery);
  backlog_.pass(node_, mark, delivery);
}

void Batcher::send_due() {
  // If a node downstream holds the delivery of the batch, `again` calls this function after its release.
  const Method again{&node_, [](NodeBase& node) { dynamic_cast<Batcher&>(node).send_due(); }};
  const Flight flight(node_.graph());
  while (is_due_ && !due_batches_.busy()) {
    due_batches_.deliver(
        node_, {}, [this](Delivery& delivery) { close_batch(delivery); }, again);
  }
}

void Batcher::close_batch(Delivery& delivery) {
  node_.loop()->cancel(timer_);
  is_due_ = false;
  parts_.push_back({std::exchange(open_, 0)});
  // An earlier part waits for its retry, so this batch and its emit() wait behind it.
  if (!paused_.empty()) return paused_.push_back(delivery.hold());
  work(delivery);
}

void Batcher::work(Delivery& delivery) {
  if (std::exchange(is_working_, true)) return;  // A node downstream has emitted into this one.
  Delivery* waiting = &delivery;                 // A delivery takes only one error.
  while (!parts_.empty() && paused_.empty()) {
    Part part = parts_.front();
    parts_.pop_front();
    std::exception_ptr error;
    try {
      call_with_oldest(part.elements);
    } catch (...) {
      error = std::current_exception();
    }
    // There are four cases. After a success, the results are emitted. A failed part of several elements is halved,
    // unless the error is an outage. Otherwise the error policy may ask for a retry. If it does not, the part's
    // elements fail.
    if (!error) {
      for (std::size_t i = 0; i < part.elements; ++i) {
        {
          const WithStamp own(delivery, std::move(stamps_.front()));
          stamps_.pop_front();
          guarded(node_, delivery, [&] { push_result(i, delivery); });
        }
        backlog_.left(node_);
      }
    } else if (part.elements > 1 && !is_outage(error)) {
      parts_.push_front({part.elements - part.elements / 2});
      parts_.push_front({part.elements / 2});
    } else if (const auto time = node_.pause_before_retry(error, part.retried)) {
      parts_.push_front(part);
      if (*time > Duration::zero()) pause(*time, delivery);
    } else {
      for (std::size_t i = 0; i < part.elements; ++i) {
        fail_oldest(error, std::exchange(waiting, nullptr));
        backlog_.left(node_);
      }
    }
  }
  is_working_ = false;
}

// Gives the oldest element to the error policy. An error that remains goes to the emit() of `waiting`, or to the graph
// if that is null.
void Batcher::fail_oldest(const std::exception_ptr& error, Delivery* waiting) {
  Stamp stamp = std::move(stamps_.front());
  stamps_.pop_front();
  if (waiting != nullptr) {
    const WithStamp own(*waiting, std::move(stamp));
    return node_.give_up(error, take_oldest(), *waiting);
  }
  Delivery own(std::move(stamp));
  node_.give_up(error, take_oldest(), own);
  report_when_over(node_, std::move(own));
}

void Batcher::pause(Duration time, Delivery& delivery) {
  paused_.push_back(delivery.hold());
  node_.after_pause(time, [this] { resume(); });
}

// Continues after the pause before a retry. The waiting emits return at the end, unless another pause has begun.
void Batcher::resume() {
  const Flight flight(node_.graph());
  std::vector<Delivery> waited = std::exchange(paused_, {});
  work(waited.front());
  for (std::size_t i = 1; i < waited.size() && !paused_.empty(); ++i) paused_.push_back(std::move(waited[i]));
}

}  // namespace penstock::detail
