// Pushes the records of runs, and the results that workers have made of them, into the stream.
#include "runtime/sources/runs/run_source.hpp"

#include "absl/cleanup/cleanup.h"
#include "runtime/graph/write_burst.hpp"
#include "runtime/sources/runs/run_queue.hpp"
#include "runtime/sources/source_turn.hpp"

namespace penstock::detail {

RunSource::RunSource(const NodeContext& context, const char* kind, Body body, const Options& options,
                     decltype(FileSetup::setup_from) setup_from)
    : CoroutineNode(context, kind, options),
      body_(std::move(body)),
      setup_{.kind = kind,
             .path = {},
             .make_parser = {},
             .tail = true,
             .describe = [](std::string& /*out*/) {},
             .setup_from = setup_from,
             .find_executor = [this] { return executor_.find(*this, setup_); }} {}

asio::awaitable<void> RunSource::emit_runs(RunInput& input) {
  const absl::Cleanup withdraw = [this] { executor_.withdraw(); };
  RunQueue queue(setup_, input);
  for (SourceTurn turn(*loop());;) {
    if (is_cancelled()) throw_aborted();
    Delivery delivery;
    const Found found = emit_for_a_turn(queue, turn, delivery);
    if (found.kind == Found::Kind::kElement || found.kind == Found::Kind::kResults) {
      co_await settle(std::move(delivery));
      end_emit();
      if (is_cancelled() || !turn.is_over()) continue;
    }
    asio::awaitable<void> pause = !found ? input.ready()
                                  : found.kind == Found::Kind::kWait
                                      ? until_ready(*found.task, context().domain->shared_loop())
                                      : yield_to(*loop());
    co_await std::move(pause);
    turn = SourceTurn(*loop());
  }
}

// Returns kElement or kResults if the caller must settle `unsettled`, kBusy at the end of the turn, and otherwise the
// reason why there is nothing to emit.
Found RunSource::emit_for_a_turn(RunQueue& queue, const SourceTurn& turn, Delivery& unsettled) {
  const WriteBurst burst(loop());
  for (;;) {
    const Found found = queue.next();
    if (found.kind != Found::Kind::kElement && found.kind != Found::Kind::kResults) return found;
    // A snapshot may be taken while the delivery waits. So the records count as emitted just before they are pushed.
    begin_emit();
    const bool is_record = found.kind == Found::Kind::kElement;
    Delivery delivery(is_record ? queue.take(record()) : queue.pass_over(found));
    try {
      if (is_record) {
        push_record(delivery);
      } else {
        found.task->push(found.part, delivery.origin(), delivery);
      }
    } catch (...) {
      handle_error(std::current_exception(), delivery);
    }
    const bool goes_on = has_settled(delivery);
    if (!delivery.immediate_success()) {
      unsettled = std::move(delivery);
      return found;
    }
    end_emit();
    if (is_cancelled()) throw_aborted();
    if (!(goes_on && is_record) && turn.is_over()) return {Found::Kind::kBusy};
  }
}

}  // namespace penstock::detail
