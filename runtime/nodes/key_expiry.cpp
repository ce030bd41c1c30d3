// Keeps the clock and the timer by which keyed_process() forgets idle keys, and has two errors of that node.
#include "penstock/detail/nodes/key_expiry.hpp"

#include <algorithm>
#include <chrono>
#include <string>

#include "penstock/saved_state.hpp"
#include "runtime/graph/errors/shortage.hpp"

namespace penstock::detail {

KeyExpiry::KeyExpiry(Method expire, const KeyedProcessOptions& options) : expire_(expire) {
  if (options.expire_after) after_ = options.expire_after->positive("keyed_process(): expire_after");
  if (after_) since_ = expire.node->need_loop({}).now();
}

void KeyExpiry::saves(SavedState& saved) {
  EventNanos time = now().count();
  // The running time is saved in the form of a watermark. The check below refuses a value that could overflow.
  saved.watermark(time);
  if (!saved.is_loading()) return;
  saved.require(time < kEndOfTime / 2);
  earlier_ = std::max(Duration(time), Duration::zero());  // A restart may reset watermarks.
  if (is_on()) since_ = expire_.node->loop()->now();
}

// A huge expire_after would overflow the clock. So the timer is at most a year away, and the node then sets it again.
void KeyExpiry::watch(Duration used) {
  constexpr Duration kFarthest = std::chrono::hours{24 * 365};
  if (timer_ || !after_) return;
  Loop& loop = *expire_.node->loop();
  const Duration left = *after_ - std::max(now() - used, Duration::zero());
  timer_ = loop.call_at(loop.now() + std::min(left, kFarthest), expire_.node->while_alive([this] {
    timer_.reset();
    expire_();
  }));
}

void KeyExpiry::stop() {
  if (timer_) expire_.node->loop()->cancel(*timer_);
  timer_.reset();
}

void refuse_key(const NodeBase& node, std::size_t limit) {
  throw FullNodeError("'" + node.name() + "' already has " + std::to_string(limit) +
                      " keys. Raise max_keys, set expire_after, or call context.forget()");
}

void refuse_nested_step(const NodeBase& node) {
  throw Error("the function of '" + node.name() +
              "' has emitted into its own input while it changes a state. Use connect() for a cycle");
}

}  // namespace penstock::detail
