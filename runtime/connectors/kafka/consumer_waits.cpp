// The tables and watermarks that wait for a consumer.
#include <chrono>
#include <string>
#include <utility>

#include "penstock/detail/sources/coroutine_source.hpp"
#include "penstock/detail/time/nanos.hpp"
#include "runtime/connectors/kafka/consumer.hpp"
#include "runtime/time/source_clocks.hpp"

namespace penstock::kafka {

// It runs between two messages, so those that count as read have been emitted.
void Consumer::look_at_table() {
  if (context_.table_state->lacks_a_row) {
    throw Unavailable(std::string(setup_->call) +
                      ": stopping, because a message could not be delivered to the table of '" +
                      context_.table.look_up + "'. Call start() or restart the program to read it again");
  }
  if (!std::exchange(is_table_due_, false)) return;
  if (is_loading_table_) {
    if (!context_.partitions->have_read_backlog()) return;
    is_loading_table_ = false;
    context_.node->set_is_behind(false);
    if (context_.table_state->current_at == kIsReloading) return;  // until look_up() has dropped the old rows
  }
  if (context_.table_state->current_at == 0 || assigned_.is_current())
    context_.table_state->current_at = detail::nanos_of(std::chrono::system_clock::now());
}

void Consumer::tell_of_long_waits() {
  using Cause = AssignedPartitions::Holdup::Cause;
  LongWaits::Waits waits;
  // Brokers tells of an outage. And a stream that takes no messages is itself the reason why a partition does not move.
  const bool is_certain = (std::exchange(was_out_of_messages_, false) || is_out_of_messages_) && !brokers_->away();
  for (const detail::HeldWatermark& held : detail::held_watermarks_after(*context_.node)) {
    const auto holdup = assigned_.holdup_of(held.partition);
    if (holdup && (holdup->cause == Cause::kSilence ? !held.has_idle_after : is_certain))
      waits.emplace("the watermark of '" + held.node + "'", *holdup);
  }
  if (const auto holdup = is_loading_table_ && is_certain ? assigned_.holdup_of_backlog() : std::nullopt)
    waits.emplace("the table of '" + context_.table.look_up + "'", *holdup);
  for (const std::string& text : long_waits_.look(waits, context_.loop->now())) tell(text);
}

}  // namespace penstock::kafka
