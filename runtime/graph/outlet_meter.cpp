// Plans which elements of a watched outlet are timed and sampled.
#include "penstock/detail/graph/outlet_meter.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>

namespace penstock::detail {
namespace {

// A stream gets a turn at least this often, as long as its pace stays the same.
constexpr std::uint64_t kNsBetweenTurns = 5'000'000;
// The elements since the last turn have no run time yet. They are at most one in this many of all elements.
constexpr std::uint64_t kElementsPerUntimed = 16;

// Returns a number between half of `longest` and `longest`. The number looks random, but depends only on the arguments.
std::uint64_t varied_stride(std::uint64_t longest, std::uint64_t seed) {
  constexpr std::uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
  return longest - ((seed * kGoldenRatio) >> 32U) % (longest / 2 + 1);
}

}  // namespace

MeterTurn OutletMeter::count_any() {
  add_alone(other_, 1);
  const std::uint64_t now = elements();
  const std::uint64_t before_turn = before_next_turn_.load(std::memory_order_relaxed);
  if (now <= before_turn) return {};
  // The difference can have any value if several threads emit at the same time.
  const auto passed = static_cast<std::int64_t>(now - last_turn_.load(std::memory_order_relaxed));
  last_turn_.store(now, std::memory_order_relaxed);
  return {.weight = static_cast<std::uint32_t>(std::clamp<std::int64_t>(passed, 1, kLongestStride)),
          .is_requested = before_turn == 0};
}

void OutletMeter::end_turn(MeterTurn turn, bool has_run_long, bool is_shown) {
  const std::int64_t now_ns = std::chrono::nanoseconds(std::chrono::steady_clock::now().time_since_epoch()).count();
  const auto took_ns =
      static_cast<std::uint64_t>(std::max<std::int64_t>(now_ns - last_turn_ns_.load(std::memory_order_relaxed), 1));
  last_turn_ns_.store(now_ns, std::memory_order_relaxed);
  const std::uint64_t now = elements();
  std::uint64_t stride = 1;
  if (!has_run_long && now >= requested_until_.load(std::memory_order_relaxed)) {
    const std::uint64_t weight = turn.weight;
    const std::uint64_t longest =
        std::min({2 * weight, 1 + now / kElementsPerUntimed, weight * kNsBetweenTurns / took_ns});
    stride = varied_stride(std::clamp<std::uint64_t>(longest, 1, kLongestStride), now);
  }
  before_next_turn_.store(now + stride - 1, std::memory_order_relaxed);
  is_shown_.store(is_shown, std::memory_order_relaxed);
  update_limits();
}

// The emitting thread may overwrite the request. That only delays the turn to its planned time, or to the next request.
void OutletMeter::request_turns(std::uint64_t count) {
  const std::uint64_t until = std::max(requested_until_.load(std::memory_order_relaxed), elements() + count);
  requested_until_.store(until, std::memory_order_relaxed);
  before_next_turn_.store(0, std::memory_order_relaxed);
  direct_until_.store(0, std::memory_order_relaxed);
  untimed_until_.store(0, std::memory_order_relaxed);
}

void OutletMeter::set_sender_timed(bool is_timed) {
  is_sender_timed_.store(is_timed, std::memory_order_relaxed);
  update_limits();
}

void OutletMeter::update_limits() {
  const std::uint64_t until =
      is_sender_timed_.load(std::memory_order_relaxed) ? 0 : before_next_turn_.load(std::memory_order_relaxed);
  untimed_until_.store(until, std::memory_order_relaxed);
  direct_until_.store(is_shown() ? 0 : until - std::min(until, other_.load(std::memory_order_relaxed)),
                      std::memory_order_relaxed);
}

}  // namespace penstock::detail
