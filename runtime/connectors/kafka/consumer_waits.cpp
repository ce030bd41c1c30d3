// Implements the functions of Consumer (consumer.hpp) that serve the nodes which wait for it: a look_up() waits for its
// table, and an event_time() for the partition that holds its watermark back. These functions run on the loop's thread.
#include <chrono>
#include <string>
#include <utility>

#include "penstock/detail/sources/coroutine_source.hpp"
#include "penstock/detail/time/nanos.hpp"
#include "runtime/connectors/kafka/consumer.hpp"
#include "runtime/time/source_clocks.hpp"

namespace penstock::kafka {

// Tells look_up() when the table is loaded, and notes when the table was last up to date. It runs between two messages,
// so the messages that count as read have been emitted.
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

// Gives a notice for each watermark or table that has waited long for a partition.
void Consumer::tell_of_long_waits() {
  using Cause = AssignedPartitions::Holdup::Cause;
  LongWaits::Waits waits;
  // The class Brokers already reports an outage. And a stream that takes no messages is itself the reason why a
  // partition does not move. So a partition is blamed only if neither is the case.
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
