// Stores the mail that the exchanges of a stream send from shard to shard. The table penstock_mail has the letters,
// each of which is a batch of mail. The table penstock_exchanges says how far each shard has sent and taken them.
#pragma once

#include <cstdint>
#include <memory>

#include "runtime/connectors/postgres/state/read_letters.hpp"
#include "runtime/connectors/postgres/state/session.hpp"
#include "runtime/state/state_store.hpp"

namespace penstock::postgres {

// Adds the letters that the shard has sent, and deletes those that it has taken. Call it in the transaction of the
// snapshot. `state` is the id of the shard's row.
void write_mail(StateSession& session, std::uint64_t state, const detail::MailChanges& mail);

// Returns the reader of a shard's mail. It has a connection of its own, so that reading does not delay snapshots and
// heartbeats.
std::unique_ptr<detail::Mailbox> open_mailbox(const detail::StateClaim& claim, std::uint64_t state,
                                              std::shared_ptr<detail::Lease> lease, std::shared_ptr<ReadLetters> read);

}  // namespace penstock::postgres
