// Writes and reads the tables penstock_exchanges and penstock_mail.
#pragma once

#include <cstdint>
#include <memory>

#include "runtime/connectors/postgres/state/read_letters.hpp"
#include "runtime/connectors/postgres/state/session.hpp"
#include "runtime/state/state_store.hpp"

namespace penstock::postgres {

// Call it in the transaction of the snapshot. `state` is the id of the shard's row.
void write_mail(StateSession& session, std::uint64_t state, const detail::MailChanges& mail);

// It has a connection of its own, so that reading does not delay snapshots and heartbeats.
std::unique_ptr<detail::Mailbox> open_mailbox(const detail::StateClaim& claim, std::uint64_t state,
                                              std::shared_ptr<detail::Lease> lease, std::shared_ptr<ReadLetters> read);

}  // namespace penstock::postgres
