// Connections that behave like TCP: messages arrive once and in order in each direction, until the connection breaks.
// Then messages in flight are lost. Each side notices this at a different time, or only because of the silence.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "proto/link/dialler.hpp"
#include "tests/support/simulation/environment.hpp"
#include "tests/support/simulation/messages.hpp"
#include "tests/support/simulation/packets.hpp"

namespace penstock::simulation {

using proto_link::Ending;

// One direction of a connection. The reader must attach before the first message.
template <class Batch>
class Pipe : public std::enable_shared_from_this<Pipe<Batch>> {
 public:
  using Message = Packet<Batch>;

  explicit Pipe(Environment& environment) : environment_(environment) {}

  void attach(LifePtr reader, std::function<void(Message&&)> on_batch, std::function<void(Ending)> on_end) {
    reader_ = std::move(reader);
    on_batch_ = std::move(on_batch);
    on_end_ = std::move(on_end);
  }
  void detach() {
    reader_ = std::make_shared<Life>(Life{false, {}});
    on_batch_ = nullptr;
    on_end_ = nullptr;
  }

  // The buffers take any number of bytes, so only the sender's window keeps the queue short.
  void send(Message message) {
    free_at_ = std::max(free_at_, environment_.queue.now()) + environment_.travel_time(message.piece.bytes);
    push(std::move(message));
  }
  void end(Ending ending) { push(ending); }  // after the messages in flight

  // The reader cannot parse the next message, and ends the connection.
  void garble() { garbled_ = true; }

  void lose() {
    lost_ = true;
    items_.clear();
  }

  // Notifies the reader at once. Messages in flight are lost.
  void break_off(Ending ending, Duration notice) {
    if (lost_) return;
    lose();
    tell(ending, notice);
  }

  void tell(Ending ending, Duration notice) {
    if (!reader_) return;
    environment_.queue.after(notice, reader_, [self = this->shared_from_this(), ending] {
      if (self->on_end_) std::exchange(self->on_end_, nullptr)(ending);
    });
  }

 private:
  using Item = std::variant<Message, Ending>;

  void push(Item item) {
    if (lost_ || !reader_) return;
    last_due_ = std::max(last_due_, std::max(free_at_, environment_.queue.now()) + environment_.latency());
    items_.push_back(std::move(item));
    // Each event takes the first item, so that a reader that was frozen receives them in order.
    environment_.queue.after(last_due_ - environment_.queue.now(), reader_,
                             [self = this->shared_from_this()] { self->deliver(); });
  }

  void deliver() {
    if (items_.empty()) return;
    Item item = std::move(items_.front());
    items_.pop_front();
    if (garbled_) {
      lose();
      item = Ending::kLost;
    }
    if (auto* batch = std::get_if<Message>(&item)) {
      if (const auto on_batch = on_batch_) on_batch(std::move(*batch));  // it may attach another reader
    } else if (on_end_) {
      std::exchange(on_end_, nullptr)(std::get<Ending>(item));
    }
  }

  Environment& environment_;
  LifePtr reader_;
  std::function<void(Message&&)> on_batch_;
  std::function<void(Ending)> on_end_;
  std::deque<Item> items_;
  TimePoint last_due_{};
  TimePoint free_at_{};  // when the link has carried all bytes so far
  bool lost_ = false;
  bool garbled_ = false;
};

// A connection, as the faults see it.
class Cable {
 public:
  virtual ~Cable() = default;
  // Nothing arrives any more. A side that is not notified notices only the silence.
  virtual void cut(std::optional<Duration> dialler, std::optional<Duration> scheduler) = 0;
  // Nothing arrives in one direction any more, and no side is notified.
  virtual void swallow(bool towards_scheduler) = 0;
  virtual void garble(bool towards_scheduler) = 0;
};

template <class Up, class Down>
class Connection final : public Cable {
 public:
  explicit Connection(Environment& environment)
      : up(std::make_shared<Pipe<Up>>(environment)), down(std::make_shared<Pipe<Down>>(environment)) {}

  void cut(std::optional<Duration> dialler, std::optional<Duration> scheduler) override {
    up->lose();
    down->lose();
    if (dialler) down->tell(Ending::kLost, *dialler);
    if (scheduler) up->tell(Ending::kLost, *scheduler);
  }
  void swallow(bool towards_scheduler) override { towards_scheduler ? up->lose() : down->lose(); }
  void garble(bool towards_scheduler) override { towards_scheduler ? up->garble() : down->garble(); }

  const std::shared_ptr<Pipe<Up>> up;      // to the scheduler
  const std::shared_ptr<Pipe<Down>> down;  // to the client or worker
};
using ClientConnection = Connection<FromClient, ToClient>;
using WorkerConnection = Connection<FromWorker, ToWorker>;

class Listener {
 public:
  virtual ~Listener() = default;
  virtual void accept(std::shared_ptr<ClientConnection> connection) = 0;
  virtual void accept(std::shared_ptr<WorkerConnection> connection) = 0;
};

class Network {
 public:
  explicit Network(Environment& environment) : environment_(environment) {}

  void listen(Listener* listener) { listener_ = listener; }  // null: connections are refused

  // The caller must be attached to `down` already.
  template <class ConnectionType>
  void dial(std::shared_ptr<ConnectionType> connection) {
    if (listener_ == nullptr) {
      connection->down->break_off(Ending::kLost, environment_.latency());
      return;
    }
    cables_.push_back(connection);
    listener_->accept(std::move(connection));
  }

  // Returns the connections that a process still uses.
  std::vector<std::shared_ptr<Cable>> cables() {
    std::erase_if(cables_, [](const auto& cable) { return cable.expired(); });
    std::vector<std::shared_ptr<Cable>> living;
    for (const auto& cable : cables_) living.push_back(cable.lock());
    return living;
  }

 private:
  Environment& environment_;
  Listener* listener_ = nullptr;
  std::vector<std::weak_ptr<Cable>> cables_;
};

}  // namespace penstock::simulation
