// The common part of clients and workers: runs the real dialler, and writes one batch at a time.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "tests/support/simulation/network.hpp"

namespace penstock::simulation {

template <class Up, class Down>
class Dialler {
 public:
  Dialler(Environment& environment, Network& network)
      : environment_(environment), network_(network), life_(std::make_shared<Life>()) {}
  virtual ~Dialler() { life_->alive = false; }
  Dialler(const Dialler&) = delete;
  Dialler& operator=(const Dialler&) = delete;

  void start() { handle(proto_link::Start{}); }
  // The clock of this process jumps ahead, as after a suspension of its machine.
  void jump(Duration time) { ahead_ += time; }
  void freeze(Duration time) { life_->frozen_until = environment_.queue.now() + time; }
  bool is_alive() const { return life_->alive; }

  // These events are dropped when the process dies, and wait while it is frozen.
  void after_in_process(Duration delay, EventQueue::Callback callback) {
    environment_.queue.after(delay, life_, std::move(callback));
  }

  // The process ends at once. The other side may be notified, as by the kernel, or not at all, as if the machine had
  // failed.
  void die(bool tell_scheduler) {
    life_->alive = false;
    if (!connection_) return;
    if (!tell_scheduler) {
      connection_->up->lose();
    } else if (environment_.random.chance(50)) {
      connection_->up->end(Ending::kLost);
    } else {
      connection_->up->break_off(Ending::kLost, environment_.latency());
    }
    connection_->down->detach();
    connection_.reset();
  }

 protected:
  using Connection = simulation::Connection<Up, Down>;

  virtual Up hello() = 0;
  virtual void welcomed() = 0;
  virtual void received(Down&& batch) = 0;
  virtual bool fill(Up& batch) = 0;  // false: there is nothing to send
  virtual void heartbeat() = 0;
  virtual void ended() = 0;
  virtual void over(Ending ending) = 0;  // there will be no other connection

  TimePoint now() const { return environment_.queue.now() + ahead_; }
  void stop_reconnecting() { handle(proto_link::Leave{}); }

  void write(bool empty_too = false) {
    if (!connection_ || !welcomed_ || writing_) return;
    Up batch;
    if (!fill(batch) && !empty_too) return;
    connection_->up->send(std::move(batch));
    writing_ = true;
    after(environment_.writing_time(), [this] {
      writing_ = false;
      write();
    });
  }

  void close(Ending ending) {
    connection_->up->break_off(Ending::kLost, environment_.latency());
    lost(ending);
  }

  // Ignores events of this connection after its end.
  template <class Callback>
  void after(Duration delay, Callback callback) {
    environment_.queue.after(delay, life_, [this, callback, session = session_] {
      if (session == session_) callback();
    });
  }

  bool is_connected() const { return connection_ != nullptr && welcomed_; }

  Environment& environment_;
  Network& network_;
  const LifePtr life_;
  std::shared_ptr<Connection> connection_;

 private:
  void handle(const proto_link::Event& event) {
    std::vector<proto_link::Action> actions;
    dialler_.handle(event, now(), actions);
    for (const auto& action : actions) std::visit([this](const auto& specific) { perform(specific); }, action);
    const auto deadline = dialler_.next_deadline();
    if (!deadline) return;
    after_in_process(std::max(*deadline - now(), Duration{0}), [this, timer = ++timer_] {
      if (timer != timer_) return;
      std::vector<proto_link::Action> none;
      dialler_.handle(proto_link::Heard{heard_}, now(), none);
      handle(proto_link::Tick{});
    });
  }

  void perform(proto_link::Dial) { dial(); }
  void perform(proto_link::Close) { close(Ending::kLost); }
  void perform(proto_link::Beat) { heartbeat(); }
  void perform(const proto_link::Lost&) {}
  void perform(const proto_link::Over& end) { over(end.how); }

  void dial() {
    ++session_;
    welcomed_ = false;
    writing_ = false;
    connection_ = std::make_shared<Connection>(environment_);
    connection_->down->attach(
        life_, [this](Down&& batch) { read(std::move(batch)); }, [this](Ending ending) { lost(ending); });
    network_.dial(connection_);
    connection_->up->send(hello());
  }

  void read(Down&& batch) {
    heard_ = now();
    if (batch.welcome && !welcomed_) {
      welcomed_ = true;
      handle(proto_link::Welcomed{environment_.terms.heartbeat, environment_.terms.silence});
      welcomed();
      write();
    }
    received(std::move(batch));
  }

  void lost(Ending ending) {
    ++session_;
    connection_->down->detach();
    connection_.reset();
    ended();
    handle(proto_link::Ended{ending, "", static_cast<double>(environment_.random.below(101)) / 100});
  }

  std::uint64_t session_ = 0;
  bool welcomed_ = false;
  bool writing_ = false;
  TimePoint heard_{};
  Duration ahead_{};
  std::uint64_t timer_ = 0;  // only the newest one counts
  proto_link::Dialler dialler_{proto_link::Policy{}};
};

}  // namespace penstock::simulation
