// Runs a task of keyed_process() on a worker. For each key, it loads the state, calls the user's functions for the
// elements and due timers, and returns the new state with an *effect log*. That log lists the results, timers and
// errors of each call, so that the client can replay them. round_bytes.hpp has the format.
#include "penstock/detail/key_calls.hpp"

#include <algorithm>
#include <chrono>
#include <vector>

#include "client/keyed/round_bytes.hpp"
#include "penstock/detail/codec/pointer_free.hpp"
#include "penstock/detail/keyed_rounds.hpp"
#include "penstock/detail/tasks/task_context.hpp"

namespace penstock::detail {
namespace {

// The worker times only states of at least this size, because reading the clock costs more than a smaller state does.
constexpr std::size_t kLeastTimedState = 256;

std::int64_t nanos_taken_by(absl::FunctionRef<void()> action) {
  const auto begin = std::chrono::steady_clock::now();
  action();
  return std::chrono::nanoseconds(std::chrono::steady_clock::now() - begin).count();
}

// Runs one task: it makes the calls of each key, and writes their effects in the format of round_bytes.hpp. It finishes
// one key before it begins the next. It fires the key's due timers between the elements, as the local node would. An
// effect log always ends after a whole call, so that another round can continue from its state.
class EffectLogWriter final : public KeyRecorder {
 public:
  EffectLogWriter(KeyCalls& calls, std::string_view input, std::string& out)
      : calls_(calls), in_(input), round_(in_.plain<RoundHead>()), out_(out), texts_(out) {}

  // Writes the whole output of the task. In the input, the keys come before the elements. So the function sets the keys
  // aside, groups the elements, and then returns to the keys.
  void run() {
    texts_.text(task_context().worker);
    const std::int64_t nanos = nanos_taken_by([this] {
      const RoundReader keys(in_.text());
      group_elements();
      in_ = keys;
      for (std::size_t i = 0; !in_.empty(); ++i) run_key(i < chains_.size() ? chains_[i] : Chain());
    });
    costs_.call_nanos = nanos - costs_.state_nanos;
    append_bytes(costs_, out_);
    note_batch(static_cast<std::size_t>(costs_.calls), failures_);
  }

 private:
  using Kind = KeyEffect::Kind;

  struct Element {
    ElementHead head;
    std::string_view bytes;
    std::size_t next_of_key = 0;
  };
  // A chain links the elements of one key by their indexes in elements_.
  struct Chain {
    std::size_t size = 0;
    std::size_t first = 0;
    std::size_t last = 0;
  };

  // Reads all elements, and appends each one to the chain of its key.
  void group_elements() {
    while (!in_.empty()) {
      const std::size_t key = in_.plain<std::uint32_t>();
      if (key >= chains_.size()) chains_.resize(key + 1);
      Chain& chain = chains_[key];
      (chain.size++ == 0 ? chain.first : elements_[chain.last].next_of_key) = elements_.size();
      chain.last = elements_.size();
      elements_.push_back({in_.plain<ElementHead>(), in_.text()});
    }
  }

  // Reads the next key with its state and due timers, makes its calls, and writes its effect log, state and KeyTail.
  void run_key(const Chain& chain) {
    const std::string_view key = in_.text();
    const std::string_view state = in_.text();
    // Runs an action that decodes or encodes the state, and measures it if the state is large.
    const auto with_state = [&](absl::FunctionRef<void()> action) {
      if (state.size() < kLeastTimedState) return action();
      costs_.state_nanos += nanos_taken_by(action);
      costs_.state_bytes += std::ssize(state);
    };
    with_state([&] { calls_.load(key, state); });
    head_ = in_.plain<KeyHead>();
    own_.timers.clear();
    for (std::uint64_t i = 0; i < head_.due_timers; ++i) own_.timers.insert({in_.plain<EventNanos>(), 0, &own_});
    const std::size_t timers_before = most_timers_ = head_.later_timers + head_.due_timers;
    calls_of_key_ = calls_before_state_ = 0;
    texts_.text_of([&](std::string& /*out*/) { make_calls(chain); });
    with_state([this] { texts_.text_of([this](std::string& out) { calls_.save(out); }); });
    append_bytes(KeyTail{calls_before_state_, static_cast<std::uint32_t>(most_timers_ - timers_before)}, out_);
    costs_.calls += calls_of_key_;
  }

  // Makes the calls for the elements and timers of one key. It stops early if the effect log becomes too large, and the
  // client then sends the rest in another task.
  void make_calls(const Chain& chain) {
    effect_log_limit_ = out_.size() + round_.effect_log_bytes * (chain.size + 1);
    for (std::size_t i = 0, at = chain.first; i < chain.size; ++i, at = elements_[at].next_of_key) {
      const auto [time, until] = elements_[at].head;
      fire_timers(until);
      if (out_.size() > effect_log_limit_) return;
      // A key that has been idle for expire_after begins again with the start value.
      if (round_.expire_after > 0 && until - std::exchange(head_.used, until) >= round_.expire_after) forget();
      // The last two members of a call are `is_late` and `has_ended`.
      call({*this, own_, elements_[at].bytes, time, time < until, false});
    }
    fire_timers(round_.until);
  }

  // Fires the key's timers up to `until`, including those that these calls set. kEndOfTime means that the input has
  // ended.
  void fire_timers(EventNanos until) {
    while (!own_.timers.empty() && own_.timers.front().time <= until && out_.size() <= effect_log_limit_) {
      const EventNanos time = own_.timers.front().time;
      own_.timers.pop_front();
      call({*this, own_, {}, time, false, until == kEndOfTime});
    }
  }

  // Makes one call, and ends its effects with kReturn or kThrow. A missing broadcast value is not the fault of the
  // call, so it ends the whole task.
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
      ++failures_;
      add(Kind::kThrow);
      texts_.text_of([](std::string& out) { encode(AccumulateItem::failed(), out); });
    }
  }

  // Drops the state and the timers of the key, so that its next call begins with the start value.
  void forget() {
    calls_.load({}, {});
    calls_before_state_ = calls_of_key_;
    drop_timers();
  }
  // Drops all timers of the key, and marks those that this log has set as cancelled. Returns whether any of the timers
  // came from the client, which must then cancel them too.
  bool drop_timers() {
    bool has_old = std::exchange(head_.later_timers, 0) > 0;
    own_.timers.each([&](const Timer& timer) {
      has_old = has_old || timer.number == 0;
      if (timer.number != 0) out_[timer.number] = kCancelledTimer;
    });
    own_.timers.clear();
    return has_old;
  }
  void add(Kind kind) { out_ += static_cast<char>(kind); }

  // The user's function reaches the next three functions through its context, when it emits, cancels or sets timers.
  void add_result(absl::FunctionRef<void(std::string&)> encode) override {
    result_.clear();
    encode(result_);
    add(Kind::kResult);
    texts_.text(result_);
  }
  void cancel(Own& /*own*/) override {
    if (drop_timers()) add(Kind::kCancel);
  }
  void set_new(Own& /*own*/, EventNanos time) override {
    own_.timers.insert({time, out_.size(), &own_});
    most_timers_ = std::max<std::size_t>(most_timers_, head_.later_timers + own_.timers.size());
    add(Kind::kTimer);
    append_bytes(time, out_);
  }

  KeyCalls& calls_;
  RoundReader in_;
  const RoundHead round_;
  std::string& out_;
  KeyedBatchWriter texts_;
  std::vector<Element> elements_;
  std::vector<Chain> chains_;
  std::string result_;
  RoundCosts costs_{};
  std::size_t failures_ = 0;

  // These members belong to the present key.
  KeyHead head_{};
  Own own_;  // The number of a timer is its position in out_, or 0 if the timer came from the client.
  // The key has had at most so many timers at once.
  std::size_t most_timers_ = 0;
  // The calls of the key stop when out_ exceeds this size.
  std::size_t effect_log_limit_ = 0;
  std::uint32_t calls_of_key_ = 0;
  // So many calls were made before the key was last forgotten.
  std::uint32_t calls_before_state_ = 0;
};

}  // namespace

void KeyCalls::run(Value& value) {
  KeyedBatchOutput output;
  EffectLogWriter(*this, value.get<KeyedBatchInput>().bytes, output.bytes).run();
  value.emplace<KeyedBatchOutput>(std::move(output));
}

}  // namespace penstock::detail
