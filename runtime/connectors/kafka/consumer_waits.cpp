// Serves the nodes that wait for a from_kafka() source. A look_up() waits until the source has loaded its table, and an
// event_time() waits for the partition that holds its watermark back. These functions of Consumer (consumer.hpp) end
// the first wait, and explain in a notice any wait that takes long. They run on the loop's thread.
#include <chrono>
#include <string>
#include <utility>

#include "penstock/detail/sources/coroutine_source.hpp"
#include "penstock/detail/time/nanos.hpp"
#include "runtime/connectors/kafka/consumer.hpp"
#include "runtime/time/source_clocks.hpp"

namespace penstock::kafka {

// Tells look_up() that the table is loaded once the source has read its *backlog*, the messages that existed at the
// start. It also notes in `current_at` when the table was last up to date, so that a later run can tell whether it may
// have missed deletions (table_use.hpp). It runs between two elements, so the messages that count as read have been
// emitted.
void Consumer::look_at_table() {
  // The flag is set when the answer may have changed, for example at the end of a partition or of a run.
  if (!std::exchange(is_table_due_, false)) return;
  if (is_loading_table_) {
    if (!context_.partitions->have_read_backlog()) return;
    is_loading_table_ = false;
    context_.node->set_is_behind(false);
    if (context_.table_state->current_at == kIsReloading) return;  // until look_up() has dropped the old rows
  }
  // A table that has just been loaded for the first time has no time yet. Later, only a source that has read up to the
  // confirmed ends renews the time.
  if (context_.table_state->current_at == 0 || assigned_.is_current())
    context_.table_state->current_at = detail::nanos_of(std::chrono::system_clock::now());
}

// Gives a notice for each watermark or table that has waited long for a partition.
void Consumer::tell_of_long_waits() {
  using Cause = AssignedPartitions::Holdup::Cause;
  LongWaits::Waits waits;
  // A partition that seems stuck is not always the cause of the wait. In an outage, the class Brokers reports the real
  // cause. And if the consumer never ran out of messages, the stream itself is too slow. `is_certain` excludes both
  // cases.
  const bool is_certain = (std::exchange(was_out_of_messages_, false) || is_out_of_messages_) && !brokers_->away();
  for (const detail::HeldWatermark& held : detail::held_watermarks_after(*context_.node)) {
    const auto holdup = assigned_.holdup_of(held.partition);
    // A *holdup* says why a partition gives no messages. A silent one is no problem if event_time() has idle_after.
    if (holdup && (holdup->cause == Cause::kSilence ? !held.has_idle_after : is_certain))
      waits.emplace("the watermark of '" + held.node + "'", *holdup);
  }
  if (const auto holdup = is_loading_table_ && is_certain ? assigned_.holdup_of_backlog() : std::nullopt)
    waits.emplace("the table of '" + context_.table.look_up + "'", *holdup);
  for (const std::string& text : long_waits_.look(waits, context_.loop->now())) tell(text);
}

}  // namespace penstock::kafka
