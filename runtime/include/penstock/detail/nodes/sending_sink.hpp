// The base class of sinks that send elements to an external system, such as a broker or a socket, and learn later
// whether they arrived.
#pragma once

#include <any>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <exception>
#include <memory>
#include <string>
#include <utility>

#include "penstock/detail/graph/any_loop.hpp"
#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "penstock/detail/nodes/barrier_confirmations.hpp"
#include "penstock/nodes/sink.hpp"

namespace penstock::detail {

// At most `max_in_flight` elements are in flight. emit() returns when its element has been sent, so it blocks while the
// limit is reached. The element's token, drain() and the end of the stream wait until the elements have arrived. If an
// element does not arrive, the node's error policy applies. A retry sends it again, after the elements that were sent
// in the meantime.
//
// Derived implements
//   void send(const T& value, Sent sent);   // on the node's thread; `value` is valid until `sent` is called
// and calls `sent` once, on any thread. Destroying `sent` without a call counts as a failure. If send() throws, that
// exception is the error.
template <class Derived, class T>
class SendingSink : public Operator<Derived, T, Nothing> {
 protected:
  struct Item {
    template <class U>
    Item(Flight in_flight, U&& element, Stamp of_element)
        : flight(std::move(in_flight)), value(keep<T>(std::forward<U>(element))), stamp(std::move(of_element)) {}
    // An element that still has its token is destroyed with the sink, before it has arrived or failed.
    ~Item() { stamp.token.mark_not_done(); }

    Flight flight;  // destroyed last, so that all tokens are released when drain() returns
    T value;
    Stamp stamp;
    Retried retried;
    std::uint64_t barriers_before = 0;
  };

 public:
  // Reports the result of one element.
  class Sent {
   public:
    Sent(SendingSink& sink, std::unique_ptr<Item> item)
        : sink_(&sink), life_(sink.life()), loop_(sink.context().domain->shared_loop()), item_(std::move(item)) {}
    Sent(Sent&&) noexcept = default;
    Sent& operator=(Sent&&) = delete;
    ~Sent() {
      if (item_) (*this)(std::make_exception_ptr(Error("the element was not sent")));
    }

    // `error` is null if the element has arrived.
    void operator()(std::exception_ptr error) {
      WhileAlive over(life_, [sink = sink_, item = std::move(item_), error = std::move(error)]() mutable {
        sink->over(std::move(item), std::move(error));
      });
      if (loop_->on_loop_thread()) {
        over();
      } else {
        loop_->post(std::move(over));
      }
    }

   private:
    SendingSink* sink_;
    Shared<NodeLife> life_;
    std::shared_ptr<Loop> loop_;
    std::unique_ptr<Item> item_;
  };

  SendingSink(NodeContext context, const char* kind, std::size_t max_in_flight)
      : Operator<Derived, T, Nothing>(std::move(context), Stateless{kind}, kConsumingNode),
        max_in_flight_(max_in_flight) {}

  // The sink may end a stream of dead letters, which later joins the loop of its owner.
  void start() override { need_any_loop(*this); }

  template <class U>
  void receive(U&& value, Delivery& delivery) {
    auto item = std::make_unique<Item>(Flight(this->graph()), std::forward<U>(value), delivery.stamp());
    backlog_.entered();
    item->barriers_before = barriers_.entered();
    note_unwritten(*this, in_flight_ + waiting_.size() + 1);
    if (waiting_.empty() && may_send(*item)) return send_item(std::move(item));
    waiting_.push_back({std::move(item), delivery.hold()});
  }

  void mark_now(Mark mark, Delivery& delivery) override {
    if (mark.is_probe()) return backlog_.pass(*this, mark, delivery);
    mark.is_barrier() ? barriers_.pass(*this, mark) : Upstreams::mark_now(mark, delivery);
  }
  void end_now(Delivery& delivery) override { backlog_.pass(*this, kEndMark, delivery); }

  void dismantle() override {
    waiting_.clear();
    backlog_.abandon();
  }

  NodeBase::Holdup holdup() const override {
    if (waiting_.empty()) return {};
    return {.why = "waits for confirmation of the elements that it has sent", .from_outside = true};
  }
  std::size_t queued_elements() const override { return backlog_.size(); }

 private:
  struct Waiting {
    std::unique_ptr<Item> item;
    Delivery delivery;  // of the emit() that waits for a slot
  };

  // The element whose send() is running, and the result if that was reported before send() returned.
  struct Sending {
    const Item* element;
    std::unique_ptr<Item> over = {};
    std::exception_ptr error = {};
  };

  // saves() runs when the elements before a cut have arrived, and must not see an effect of later ones.
  bool may_send(const Item& item) const {
    return in_flight_ < max_in_flight_ &&
           !(barriers_.is_behind_barrier(item.barriers_before) && this->snapshotter()->has_state());
  }

  void send_item(std::unique_ptr<Item> item) {
    ++in_flight_;
    const T& value = item->value;  // stays valid, because only the pointer to the item moves
    Sending sending{item.get()};
    Sending* const around = std::exchange(sending_, &sending);
    std::exception_ptr thrown;
    auto& self = static_cast<Derived&>(*this);
    constexpr bool kSends = requires { self.send(value, Sent(*this, std::move(item))); };
    static_assert(kSends,
                  "a SendingSink needs a public function void send(const T& value, Sent sent): see own_node.hpp");
    try {
      if constexpr (kSends) self.send(value, Sent(*this, std::move(item)));
    } catch (...) {
      thrown = std::current_exception();
    }
    sending_ = around;
    if (!sending.over) return;
    if (thrown && sending.error) sending.error = std::move(thrown);
    over_later(std::move(sending.over), std::move(sending.error));
  }

  // A result that is reported inside send() is handled later. Otherwise many of them in a row would nest and use up the
  // stack.
  void over_later(std::unique_ptr<Item> item, std::exception_ptr error) {
    this->loop()->post(this->while_alive(calls_over(std::move(item), std::move(error))));
  }

  Loop::Callback calls_over(std::unique_ptr<Item> item, std::exception_ptr error) {
    return
        [this, item = std::move(item), error = std::move(error)]() mutable { over(std::move(item), std::move(error)); };
  }

  void over(std::unique_ptr<Item> item, std::exception_ptr error) {
    if (sending_ != nullptr && sending_->element == item.get()) {
      sending_->over = std::move(item);
      sending_->error = std::move(error);
      return;
    }
    if (sending_ != nullptr) return over_later(std::move(item), std::move(error));
    if (const auto pause = error ? this->pause_before_retry(error, item->retried) : std::nullopt)
      return send_again(std::move(item), *pause);
    if (error && are_failures_saved() && barriers_.is_behind_barrier(item->barriers_before))
      return barriers_.after_barrier(calls_over(std::move(item), std::move(error)));
    --in_flight_;
    note_unwritten(*this, in_flight_ + waiting_.size());
    if (error) give_up_on(*item, std::move(error));
    item->stamp = {};
    barriers_.left(*this, item->barriers_before);
    item.reset();
    backlog_.left(*this);
    while (!waiting_.empty() && may_send(*waiting_.front().item)) {
      auto next = std::move(waiting_.front());
      waiting_.pop_front();
      send_item(std::move(next.item));
    }
  }

  // Whether a snapshot has them, as dead letters or in the counts of the dashboard.
  bool are_failures_saved() const {
    return this->dead_letter() != nullptr ||
           (this->meter() != nullptr && this->life()->error_kind() == ErrorPolicy::Kind::kSkip);
  }

  void send_again(std::unique_ptr<Item> item, Duration pause) {
    this->after_pause(pause, [this, item = std::move(item)]() mutable {
      --in_flight_;
      send_item(std::move(item));
    });
  }

  void give_up_on(Item& item, std::exception_ptr error) {
    Delivery delivery(std::move(item.stamp));
    std::any element;
    if constexpr (kRetriable<T>) {
      if (this->is_careful()) element = std::move(item.value);
    }
    this->give_up(std::move(error), std::move(element), delivery);
    report_when_over(*this, std::move(delivery));
  }

  const std::size_t max_in_flight_;
  std::size_t in_flight_ = 0;
  Sending* sending_ = nullptr;
  BarrierConfirmations barriers_;
  std::deque<Waiting> waiting_;  // one for each waiting emit()
  Backlog backlog_;              // elements leave in any order, so it serves only the end, which waits for all
};

}  // namespace penstock::detail
