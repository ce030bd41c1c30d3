#include "runtime/state/restore_access.hpp"

#include <utility>

#include "runtime/state/saves_call.hpp"

namespace penstock::detail {

RestoreAccess restore_of(SavedState& saved) { return RestoreAccess(SavesCall::of(saved)); }

Decoder RestoreAccess::peek() const { return *call_.in; }
void RestoreAccess::reject() const { call_.check_input(false); }
std::string_view RestoreAccess::position() const { return call_.position; }
void RestoreAccess::when_accepted(std::function<void()> action) const { call_.when_accepted = std::move(action); }

void RestoreAccess::drop_watermarks_after(EventNanos limit) const { call_.state.latest_watermark = limit; }
EventNanos RestoreAccess::unless_too_late(EventNanos watermark) const { return call_.state.unless_too_late(watermark); }
void RestoreAccess::accept_times_until(EventNanos limit) const { call_.state.latest_accepted = limit; }
EventNanos RestoreAccess::latest_accepted_time() const { return call_.state.latest_accepted; }

bool RestoreAccess::is_last_former_shard() const { return call_.reshard_input->is_last; }
std::set<std::string>& RestoreAccess::own_partitions() const { return *call_.reshard_input->own_partitions; }

}  // namespace penstock::detail
