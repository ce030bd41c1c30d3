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
      : environment_(environment),
        network_(network),
        life_(std::make_shared<Life>()),
        is_unresumable_(environment.unresumable_percent > 0 &&
                        environment.random.chance(environment.unresumable_percent)) {}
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
  virtual void written() { write(); }
  virtual void cancels_arrived(const std::vector<std::uint64_t>& /*tasks*/) {}
  virtual void heartbeat() = 0;
  virtual void ended() = 0;
  virtual void over(Ending ending) = 0;  // there will be no other connection

  TimePoint now() const { return environment_.queue.now() + ahead_; }
  void stop_reconnecting() { handle(proto_link::Leave{}); }

  void write(bool empty_too = false) {
    if (!session_ || session_->owner_waits) return;
    Up batch;
    if (fill(batch) || empty_too) send(std::move(batch));
  }

  // written() follows.
  void send(Up batch) {
    session_->owner_waits = true;
    if (!session_->is_resumable) return put({std::move(batch)});
    session_->end.add(std::move(batch), environment_);
    flush();
  }

  void hurry_cancel(std::uint64_t task) {
    if (!session_ || !session_->is_resumable) return;
    session_->end.hurry_cancel(task);
    flush();
  }

  // No more batches follow.
  void finish() {
    session_->is_finished = true;
    session_->end.beat();
    session_->is_resumable ? flush() : connection_->up->end(Ending::kLost);
  }

  void hang_up() { handle(proto_link::HangUp{""}); }

  // Ignores events of this session after its end.
  template <class Callback>
  void after(Duration delay, Callback callback) {
    environment_.queue.after(delay, life_, [this, callback, session = sessions_] {
      if (session == sessions_) callback();
    });
  }

  bool is_connected() const { return session_.has_value(); }

  Environment& environment_;
  Network& network_;
  const LifePtr life_;

 private:
  struct Session {
    std::uint64_t number = 0;
    bool is_resumable = false;
    std::uint64_t attempts = 0;
    SessionEnd<Up> end = {};
    bool owner_waits = false;
    bool is_finished = false;
  };

  void handle(const proto_link::Event& event) {
    std::vector<proto_link::Action> actions;
    dialler_.handle(event, now(), actions);
    for (const auto& action : actions) std::visit([this](const auto& specific) { this->perform(specific); }, action);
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
  void perform(proto_link::SayGoodbye) { finish(); }
  void perform(proto_link::EndSession) {
    if (environment_.keeps_sessions && !session_->is_finished)
      environment_.report.fail("a session has ended, although nothing has died");
    ++sessions_;
    session_.reset();
    ended();
  }
  void perform(proto_link::Close) {
    connection_->up->break_off(Ending::kLost, environment_.latency());
    lost(Ending::kLost);
  }
  void perform(proto_link::Beat) {
    session_->end.beat();
    heartbeat();
    flush();
  }
  void perform(const proto_link::Lost&) {}
  void perform(const proto_link::Over& end) { over(end.how); }

  void dial() {
    connection_ = std::make_shared<Connection>(environment_);
    connection_->down->attach(
        life_, [this](Packet<Down>&& packet) { read(std::move(packet)); }, [this](Ending ending) { lost(ending); });
    network_.dial(connection_);
    if (!session_) return connection_->up->send({.batch = hello(), .is_resumable = !is_unresumable_});
    connection_->up->send(
        {.acknowledgement = {session_->end.received()}, .session = session_->number, .attempt = ++session_->attempts});
  }

  void flush() {
    if (!session_ || !session_->is_resumable || !welcomed_ || writing_) return;
    std::optional<Packet<Up>> packet = session_->end.next(now());
    if (!packet) return;
    packet->is_last_connection = session_->is_finished;
    put(*std::move(packet));
    if (session_->is_finished) connection_->up->end(Ending::kLost);
  }

  void put(Packet<Up> packet) {
    connection_->up->send(std::move(packet));
    writing_ = true;
    after_in_process(environment_.writing_time(), [this, connection = connections_] {
      if (connection != connections_) return;
      writing_ = false;
      if (!session_->end.has_unsent() && std::exchange(session_->owner_waits, false)) written();
      flush();
    });
  }

  void read(Packet<Down>&& packet) {
    heard_ = now();
    if (!welcomed_) {
      welcome(packet);
    } else if (session_->is_resumable) {
      session_->end.take(packet, now(), environment_);
    }
    if (!packet.cancels.empty()) cancels_arrived(packet.cancels);
    if (packet.batch && is_alive()) received(*std::move(packet.batch));
    if (is_alive()) flush();
  }

  void welcome(const Packet<Down>& first) {
    welcomed_ = true;
    const bool resumes = session_.has_value();
    if (resumes) {
      ++environment_.interventions.resumed_sessions;
      session_->end.resume(first.acknowledgement.received, environment_);
    } else {
      session_.emplace(Session{first.session, first.is_resumable});
    }
    const scheduler::CoreOptions& terms = environment_.terms;
    handle(proto_link::Welcomed{terms.heartbeat, terms.silence,
                                session_->is_resumable ? terms.session_timeout : Duration{0}});
    if (!resumes) welcomed();
    write();
  }

  void lost(Ending ending) {
    if (environment_.is_calm && !(session_ && session_->is_finished))
      environment_.report.fail("a connection has ended without a fault");
    ++connections_;
    welcomed_ = writing_ = false;
    connection_->down->detach();
    connection_.reset();
    handle(proto_link::Ended{ending, "", static_cast<double>(environment_.random.below(101)) / 100});
  }

  const bool is_unresumable_;  // as a peer in the process of the scheduler
  std::shared_ptr<Connection> connection_;
  std::optional<Session> session_;
  std::uint64_t sessions_ = 0;     // that have ended
  std::uint64_t connections_ = 0;  // the same
  bool welcomed_ = false;
  bool writing_ = false;
  TimePoint heard_{};
  Duration ahead_{};
  std::uint64_t timer_ = 0;  // only the newest one counts
  proto_link::Dialler dialler_{proto_link::Policy{}};
};

}  // namespace penstock::simulation
