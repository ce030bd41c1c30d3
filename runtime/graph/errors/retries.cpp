// Implements the error policies retry() and wait_out(), as functions of NodeBase (node.hpp). retry() calls a failed
// function again a limited number of times. wait_out() does that without a limit while the error is an *outage*, such
// as a database that is down. Its pauses grow, and a signal such as Ctrl-C ends them. The functions here store the
// policy, decide whether to try again, and wait for the pause.
#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "penstock/detail/graph/any_loop.hpp"
#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "penstock/detail/graph/source_control.hpp"
#include "penstock/error.hpp"
#include "penstock/log.hpp"
#include "runtime/graph/errors/shortage.hpp"

namespace penstock::detail {
namespace {

constexpr Duration kFirstOutagePause = std::chrono::milliseconds{100};       // later pauses grow from this one
constexpr Duration kBetweenLooksForSignal = std::chrono::milliseconds{250};  // the longest part of a pause

}  // namespace

// Stores the policy in the node's Care, the extra state for policies that need the failed element. Throws Error if the
// node cannot retry.
void NodeBase::set_retry(ErrorPolicy::Retry retry) {
  const bool waits_out = retry.longest_outage_pause > Duration::zero();
  const bool retries = retry.times > 0 || waits_out;
  const char* wrong = as_source() != nullptr
                          ? "is a source, which has no element to retry: set retry() on the node that fails"
                          : why_no_retry();
  if (retries && wrong != nullptr && (retry.times > 0 || !waits_out_upstream()))
    throw Error("on_error(): '" + name() + "' " + wrong);
  // A pause needs a timer, and so a loop. The node cannot change in that way after persist().
  if (retry.pause > Duration::zero() || waits_out) {
    check_not_persisted(*this);
    need_any_loop(*this);
  }
  if (!retries && !is_careful()) return;  // the node has no Care, and needs none
  Care& care = need_care();
  care.retry_pause = retry.pause;
  care.retry_times = retry.times;
  care.longest_outage_pause = retry.longest_outage_pause;
}

ErrorPolicy::Retry NodeBase::retry() const {
  const Care* care = care_.load();
  if (care == nullptr) return {};
  return {care->retry_times, care->retry_pause, care->longest_outage_pause};
}

bool may_retry(const NodeBase& node) {
  const ErrorPolicy::Retry retry = node.retry();
  return retry.times > 0 || retry.longest_outage_pause > Duration::zero();
}

// Returns the pause before the next attempt, or nothing if the element must fail. `so_far` counts its attempts.
std::optional<Duration> NodeBase::pause_before_retry(const std::exception_ptr& error, Retried& so_far) {
  const ErrorPolicy::Retry policy = retry();
  // Only an outage under wait_out() is retried without a limit. All other errors count against the limit of retry().
  if (policy.longest_outage_pause == Duration::zero() || cause_of(error) != Cause::kOutage) {
    if (so_far.times >= policy.times) return std::nullopt;
    return pause_after(policy.pause, ++so_far.times);
  }
  if (life_->is_interrupted() || life_->destroyed()) return std::nullopt;
  if (care_.load()->outage_notices.allows(loop()->now()))
    log(LogLevel::kWarning, "stream", "'" + name() + "' waits for the end of an outage: " + text_of_cause(error));
  return std::min(pause_after(kFirstOutagePause, ++so_far.outages), policy.longest_outage_pause);
}

// Returns how much of the pause to wait at once. wait_out() waits in short parts, so that it notices a signal soon.
// After a signal, the result is 0.
Duration NodeBase::next_part_of(Duration pause) const {
  if (retry().longest_outage_pause == Duration::zero()) return pause;
  return life_->is_interrupted() ? Duration::zero() : std::min(pause, kBetweenLooksForSignal);
}

// Calls `then` on the loop after all parts of the pause.
void NodeBase::after_pause(Duration pause, Loop::Callback then) {
  const Duration part = next_part_of(pause);
  if (part != pause && part != Duration::zero())
    then = [this, rest = pause - part, last = std::move(then)]() mutable { after_pause(rest, std::move(last)); };
  Loop& on = need_loop({});
  on.call_at(on.now() + part, while_alive(std::move(then)));
}

}  // namespace penstock::detail
