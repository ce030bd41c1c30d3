// Runs a task of keyed_process() on a worker.
#include "penstock/detail/key_calls.hpp"

#include <algorithm>
#include <chrono>

#include "client/keyed/round_bytes.hpp"
#include "penstock/detail/keyed_rounds.hpp"

namespace penstock::detail {
namespace {

// Reading the clock would cost more than a smaller state does.
constexpr std::size_t kLeastTimedState = 256;

std::int64_t nanos_taken_by(absl::FunctionRef<void()> action) {
  const auto begin = std::chrono::steady_clock::now();
  action();
  return std::chrono::nanoseconds(std::chrono::steady_clock::now() - begin).count();
}

class ScriptWriter final : public KeyRecorder {
 public:
  ScriptWriter(KeyCalls& calls, std::string_view input, std::string& out)
      : calls_(calls), in_(input), round_(in_.plain<RoundHead>()), out_(out), texts_(out) {}

  void run() {
    const std::int64_t nanos = nanos_taken_by([this] {
      while (!in_.empty()) run_key();
    });
    costs_.call_nanos = nanos - costs_.state_nanos;
    append_plain(out_, costs_);
  }

 private:
  using Kind = KeyEffect::Kind;

  void run_key() {
    const std::string_view key = in_.text();
    const std::string_view state = in_.text();
    const auto with_state = [&](absl::FunctionRef<void()> action) {
      if (state.size() < kLeastTimedState) return action();
      costs_.state_nanos += nanos_taken_by(action);
      costs_.state_bytes += std::ssize(state);
    };
    with_state([&] { calls_.load(key, state); });
    head_ = in_.plain<KeyHead>();
    own_.timers.clear();
    for (std::uint32_t i = 0; i < head_.due_timers; ++i) own_.timers.insert({in_.plain<EventNanos>(), 0, &own_});
    const std::size_t timers_before = most_timers_ = head_.later_timers + head_.due_timers;
    calls_of_key_ = calls_before_state_ = 0;
    texts_.text_of([this](std::string& /*out*/) { make_calls(); });
    with_state([this] { texts_.text_of([this](std::string& out) { calls_.save(out); }); });
    append_plain(out_, KeyTail{calls_before_state_, static_cast<std::uint32_t>(most_timers_ - timers_before)});
    costs_.calls += calls_of_key_;
  }

  void make_calls() {
    script_limit_ = out_.size() + round_.script_bytes * (head_.elements + 1);
    for (std::uint32_t i = 0; i < head_.elements; ++i) {
      const auto [time, until] = in_.plain<ElementHead>();
      const std::string_view element = in_.text();
      fire_timers(until);
      if (out_.size() > script_limit_) continue;
      if (round_.expire_after > 0 && until - std::exchange(head_.used, until) >= round_.expire_after) forget();
      call({*this, own_, element, time, time < until, false});
    }
    fire_timers(round_.until);
  }

  void fire_timers(EventNanos until) {
    while (!own_.timers.empty() && own_.timers.front().time <= until && out_.size() <= script_limit_) {
      const EventNanos time = own_.timers.front().time;
      own_.timers.pop_front();
      call({*this, own_, {}, time, false, until == kEndOfTime});
    }
  }

  void call(const KeyCalls::Call& call) {
    ++calls_of_key_;
    try {
      if (calls_.call(call)) {
        add(Kind::kForget);
        forget();
      }
      add(Kind::kReturn);
    } catch (const MissingSharedValue&) {
      throw;
    } catch (...) {
      add(Kind::kThrow);
      texts_.text_of([](std::string& out) { encode(AccumulateItem::failed(), out); });
    }
  }

  void forget() {
    calls_.load({}, {});
    calls_before_state_ = calls_of_key_;
    drop_timers();
  }
  void drop_timers() {
    own_.timers.clear();
    head_.later_timers = 0;
  }
  void add(Kind kind) { out_ += static_cast<char>(kind); }

  void add_result(absl::FunctionRef<void(std::string&)> encode) override {
    result_.clear();
    encode(result_);
    add(Kind::kResult);
    texts_.text(result_);
  }
  void cancel(Own& /*own*/) override {
    drop_timers();
    add(Kind::kCancel);
  }
  void set_new(Own& /*own*/, EventNanos time) override {
    own_.timers.insert({time, 0, &own_});
    most_timers_ = std::max<std::size_t>(most_timers_, head_.later_timers + own_.timers.size());
    add(Kind::kTimer);
    append_plain(out_, time);
  }

  KeyCalls& calls_;
  RoundReader in_;
  const RoundHead round_;
  std::string& out_;
  KeyedBatchWriter texts_;
  std::string result_;
  RoundCosts costs_{};

  // Of the present key:
  KeyHead head_{};
  Own own_;
  std::size_t most_timers_ = 0;
  std::size_t script_limit_ = 0;
  std::uint32_t calls_of_key_ = 0;
  std::uint32_t calls_before_state_ = 0;
};

}  // namespace

void KeyCalls::run(Value& value) {
  KeyedBatchOutput output;
  ScriptWriter(*this, value.get<KeyedBatchInput>().bytes, output.bytes).run();
  value.emplace<KeyedBatchOutput>(std::move(output));
}

}  // namespace penstock::detail
