// Decides when a client or a worker connects to its scheduler, sends heartbeats, closes a silent connection, resumes its
// session or begins a new one, and gives up. Pure: no I/O, no clock, no threads. Its timeouts leave out the pauses of
// this process.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "proto/awake_clock.hpp"

namespace penstock::proto_link {

using TimePoint = std::chrono::steady_clock::time_point;
using Duration = std::chrono::nanoseconds;

struct Policy {
  Duration first_pause = std::chrono::milliseconds(50);  // between two connections; doubles, and half of it is random
  Duration longest_pause = std::chrono::seconds(1);
  Duration welcome_timeout = std::chrono::seconds(5);  // from the start of a connection to the scheduler's answer
  Duration farewell_timeout =
      std::chrono::seconds(1);  // how long the scheduler may take to confirm the end of a session
  // How long it tries again while the name is taken, perhaps by the previous connection.
  Duration name_timeout = std::chrono::seconds(10);
  // How long it tries to reach a scheduler; 0: unlimited.
  Duration first_timeout{0};      // until the first connection
  Duration reconnect_timeout{0};  // after that
};

enum class Ending : std::uint8_t {
  kLost,       // the connection broke, or the scheduler was silent: reconnect, and resume the session if possible
  kClosed,     // the scheduler has ended the session, or does not know it: begin a new one
  kNameTaken,  // try again for a while
  kRefused,    // do not reconnect
  kAbandoned,  // there was no scheduler for too long
  kStopped,    // by the owner
};

// ---- events ----

struct Start {};
struct Welcomed {  // the scheduler has accepted this process
  Duration heartbeat;
  Duration silence;
  Duration session_timeout{0};  // how long the session lasts without a connection; 0: it is not resumable
};
struct Heard {  // the time of the last message
  TimePoint at;
};
struct Ended {  // the connection has ended completely
  Ending how;
  std::string why;
  double random;  // from 0 to 1
};
struct HangUp {  // the owner ends the session
  std::string why;
  bool for_good = false;  // there should be no other one
};
struct Leave {};  // do not begin another session
struct Stop {};   // do not reconnect, and end the session now
struct Tick {};

using Event = std::variant<Start, Welcomed, Heard, Ended, HangUp, Leave, Stop, Tick>;

// ---- actions ----

struct Dial {};        // start a connection, which resumes the session if there is one; Welcomed or Ended follows
struct SayGoodbye {};  // tell the scheduler that the session is over; Ended follows, perhaps after a Close
struct EndSession {};  // once for each session, while there is no connection
struct Close {};       // end the connection; Ended follows
struct Beat {};        // a heartbeat is due
struct Lost {          // once until the next Welcomed, even if several attempts fail
  std::string why;
  bool was_up;
};
struct Over {  // the last action
  Ending how;
  std::string why;
};

using Action = std::variant<Dial, SayGoodbye, EndSession, Close, Beat, Lost, Over>;

class Dialler {
 public:
  explicit Dialler(const Policy& policy) : policy_(policy), next_pause_(policy.first_pause) {}

  void handle(const Event& event, TimePoint now, std::vector<Action>& out) {
    const Duration longest_gap = state_ == State::kUp ? 2 * terms_.heartbeat : kLongestGap;
    const Duration pause = clock_.advance(now, longest_gap);
    now_ = clock_.now();
    if (pause > Duration{0}) beat_at_ = now_;  // the scheduler may have been waiting all the time
    std::visit([&](const auto& specific) { on(specific, out); }, event);
  }

  // When it needs a Tick.
  std::optional<TimePoint> next_deadline() const {
    const auto soon = [this](TimePoint at) { return clock_.real_time_of(std::min(at, now_ + kLongestSleep)); };
    switch (state_) {
      case State::kPausing:
        return soon(dial_at_);
      case State::kDialling:
        return soon(heard_ + policy_.welcome_timeout);
      case State::kUp:
        return clock_.real_time_of(std::min(heard_ + terms_.silence, beat_at_));
      case State::kParting:
        return soon(close_at_);
      default:
        return std::nullopt;
    }
  }

 private:
  enum class State : std::uint8_t { kIdle, kDialling, kUp, kParting, kClosing, kPausing, kOver };

  // Without heartbeats, the dialler asks for a Tick this often, so that it can notice a pause. A gap may be longer than
  // that, because a Dial can block for 2 s while it chooses an address.
  static constexpr Duration kLongestSleep = std::chrono::seconds(1);
  static constexpr Duration kLongestGap = std::chrono::seconds(3);

  void on(const Start&, std::vector<Action>& out) {
    alone_since_ = now_;
    dial(out);
  }

  void on(const Welcomed& terms, std::vector<Action>&) {
    if (state_ != State::kDialling && state_ != State::kClosing) return;
    if (state_ == State::kClosing) {  // the answer came at the last moment
      is_up_or_closing_ = true;
    } else {
      state_ = State::kUp;
    }
    terms_ = terms;
    heard_ = beat_at_ = up_since_ = now_;
    has_session_ = was_up_ = true;
    told_ = false;
    name_taken_since_.reset();
  }

  void on(const Heard& event, std::vector<Action>&) { heard_ = std::max(heard_, clock_.awake_time_of(event.at)); }

  void on(const Ended& end, std::vector<Action>& out) {
    if (state_ == State::kIdle || state_ == State::kPausing || state_ == State::kOver) return;
    const bool was_up = std::exchange(is_up_or_closing_, false) || state_ == State::kUp;
    if (was_up) alone_since_ = now_;
    const bool was_forgotten = has_session_ && !was_up && end.how == Ending::kClosed;
    if (std::exchange(is_hung_up_, false) || end.how != Ending::kLost || is_session_overdue()) end_session(out);
    const std::string why = reason_.empty() ? end.why : std::exchange(reason_, "");
    if (end.how != Ending::kNameTaken) {
      name_taken_since_.reset();
    } else if (!name_taken_since_) {
      name_taken_since_ = now_;
    }
    if (stopping_ && !has_session_) return finish(Ending::kStopped, why, out);
    if (refused_ || end.how == Ending::kRefused) return finish(Ending::kRefused, why, out);
    if (name_taken_since_ && now_ - *name_taken_since_ >= policy_.name_timeout) {
      return finish(Ending::kRefused, why, out);
    }
    if (was_forgotten) return dial(out);
    if (now_ >= gives_up_at()) return finish(Ending::kAbandoned, why, out);
    if (!std::exchange(told_, true)) out.emplace_back(Lost{why, was_up});
    state_ = State::kPausing;
    // Half of the pause is random, so that processes that lost the same scheduler do not all return at once.
    dial_at_ =
        std::min(now_ + std::chrono::duration_cast<Duration>(next_pause_ * (0.5 + end.random / 2)), gives_up_at());
    next_pause_ = std::min(2 * next_pause_, policy_.longest_pause);
  }

  void on(const HangUp& event, std::vector<Action>& out) {
    refused_ = refused_ || event.for_good;
    hang_up(event.why, out);
  }

  void on(const Leave&, std::vector<Action>& out) {
    if (!has_session_) return on(Stop{}, out);
    stopping_ = true;
  }

  void on(const Stop&, std::vector<Action>& out) {
    stopping_ = true;
    hang_up("this process is stopping", out);
  }

  void on(const Tick&, std::vector<Action>& out) {
    if (state_ == State::kPausing && dial_at_ <= now_) return dial(out);
    if (state_ == State::kParting && close_at_ <= now_) {
      state_ = State::kClosing;
      out.emplace_back(Close{});
    }
    if (state_ == State::kDialling && heard_ + policy_.welcome_timeout <= now_) {
      return close("the scheduler does not answer", out);
    }
    if (state_ != State::kUp) return;
    if (heard_ + terms_.silence <= now_) {
      const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(terms_.silence).count();
      return close("the scheduler has sent nothing for " + std::to_string(ms) + " ms", out);
    }
    if (beat_at_ > now_) return;
    beat_at_ = now_ + terms_.heartbeat;
    // Not earlier: if the scheduler accepts this process and then cannot read its messages, there is no hurry.
    if (now_ - up_since_ >= terms_.heartbeat) next_pause_ = policy_.first_pause;
    out.emplace_back(Beat{});
  }

  void dial(std::vector<Action>& out) {
    state_ = State::kDialling;
    heard_ = now_;
    out.emplace_back(Dial{});
  }

  void close(std::string why, std::vector<Action>& out) {
    if (state_ != State::kDialling && state_ != State::kUp) return;
    is_up_or_closing_ = state_ == State::kUp;
    state_ = State::kClosing;
    reason_ = std::move(why);
    out.emplace_back(Close{});
  }

  void hang_up(std::string why, std::vector<Action>& out) {
    if (state_ == State::kIdle || state_ == State::kPausing) {
      return stopping_ ? finish(Ending::kStopped, "", out) : end_session(out);
    }
    is_hung_up_ = true;
    if (state_ != State::kUp || terms_.session_timeout == Duration{0}) return close(std::move(why), out);
    is_up_or_closing_ = true;
    state_ = State::kParting;
    close_at_ = now_ + policy_.farewell_timeout;
    reason_ = std::move(why);
    out.emplace_back(SayGoodbye{});
  }

  bool is_session_overdue() const { return now_ - alone_since_ >= terms_.session_timeout; }

  void end_session(std::vector<Action>& out) {
    if (std::exchange(has_session_, false)) out.emplace_back(EndSession{});
  }

  void finish(Ending how, std::string why, std::vector<Action>& out) {
    end_session(out);
    state_ = State::kOver;
    out.emplace_back(Over{how, std::move(why)});
  }

  TimePoint gives_up_at() const {
    const Duration timeout = was_up_ ? policy_.reconnect_timeout : policy_.first_timeout;
    return timeout == Duration{0} ? TimePoint::max() : alone_since_ + timeout;
  }

  const Policy policy_;
  State state_ = State::kIdle;
  proto_clock::AwakeClock clock_;  // all times below are on this clock
  TimePoint now_{};
  TimePoint alone_since_{};  // without a scheduler
  TimePoint up_since_{};
  TimePoint heard_{};
  TimePoint beat_at_{};
  TimePoint dial_at_{};
  TimePoint close_at_{};
  Welcomed terms_{};
  Duration next_pause_;
  std::optional<TimePoint> name_taken_since_;
  std::string reason_;             // why this side closed the connection
  bool was_up_ = false;            // at any time
  bool is_up_or_closing_ = false;  // the connection that is being closed was up
  bool told_ = false;              // that the connection was lost
  bool has_session_ = false;
  bool is_hung_up_ = false;  // the session ends with the connection that is being closed
  bool stopping_ = false;
  bool refused_ = false;  // this side does not accept the scheduler
};

}  // namespace penstock::proto_link
