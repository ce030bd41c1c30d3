#include "penstock/detail/changes/burst.hpp"

#include <algorithm>
#include <chrono>
#include <exception>
#include <utility>

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/graph/input_end.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "runtime/graph/topology/topology.hpp"
#include "runtime/graph/write_burst.hpp"

namespace penstock::detail {
namespace {

// A burst ends after a pause of one to two times this length.
constexpr Duration kPauseAfterChanges = std::chrono::milliseconds{50};
constexpr Duration kLongestBurstOfChanges = std::chrono::seconds{1};

}  // namespace

Burst::Burst(NodeBase& node, Rebuilds rebuilds, absl::AnyInvocable<void(Delivery&)> emit_all)
    : node_(node), rebuilds_(std::move(rebuilds)), emit_all_(std::move(emit_all)) {}

bool Burst::is_rebuild() const {
  return std::ranges::any_of(rebuilds_, [](const auto& rebuild) { return rebuild->is_pending; });
}

void Burst::begin() {
  flight_ = Flight(node_.graph());
  begun_ = node_.need_loop({}).now();
  look_later();
}

void Burst::look_later() {
  changes_at_last_look_ = changes_;
  timer_ = node_.loop()->call_at(node_.loop()->now() + kPauseAfterChanges, node_.while_alive([this] { look(); }));
}

// A persisted graph uses the timer only for drain(), and if its snapshots have stopped.
void Burst::look() {
  const Duration age = node_.loop()->now() - begun_;
  const bool has_paused = changes_ == changes_at_last_look_;
  NodeSnapshotter* const snapshotter = node_.snapshotter();
  const bool is_due = snapshotter == nullptr
                          ? has_paused || age >= kLongestBurstOfChanges
                          : (has_paused && node_.graph()->activity().drain_waits) ||
                                (!awaits_snapshot_ && age / 2 >= snapshotter->coordinator().period());
  if (!is_due || !end_if_possible()) look_later();
}

void Burst::at_end(Delivery& delivery) {
  if (changes_ == 0) return;
  const Flight until_emitted = std::move(flight_);
  forget_changes();
  // Like a total, a table publishes no last result if its finite input has failed.
  if (has_finite_input(node_) && input_end_of(node_) == InputEnd::kFailed) return;
  const WriteBurst lines(node_.loop());
  const WithStamp none(delivery, Stamp());
  emit_all_(delivery);
}

bool Burst::end_if_possible() {
  if (changes_ == 0 || is_busy_ || is_rebuild()) return false;
  const Flight until_emitted = std::move(flight_);
  forget_changes();
  emit_part([this](Delivery& delivery) { emit_all_(delivery); });
  return true;
}

void Burst::emit_part(absl::FunctionRef<void(Delivery&)> send) {
  if (is_busy_) return;
  begun_ = node_.loop()->now();
  const WriteBurst lines(node_.loop());
  is_busy_ = !deliver(node_, {}, send, [this] { is_busy_ = false; });
}

void Burst::observe(Delivery& delivery, absl::FunctionRef<void(Delivery&)> send, absl::AnyInvocable<void(bool)> then) {
  Delivery part;
  send(part);
  if (part.immediate_success()) return then(false);
  std::move(part).finish([hold = delivery.hold(), then = std::move(then), life = node_.life(),
                          loop = node_.context().domain->shared_loop()](std::exception_ptr error) mutable {
    if (error) hold.fail(error);
    loop->post([hold = std::move(hold), then = std::move(then), life, has_failed = error != nullptr]() mutable {
      if (const NodePtr alive = life->pin()) then(has_failed);
    });
  });
}

void Burst::forget_changes() {
  changes_ = 0;
  node_.loop()->cancel(timer_);
}

}  // namespace penstock::detail
