// Stores the *mail* of exchange() in PostgreSQL: the elements that the shards of a job send to each other. The store of
// persist() writes the mail with each snapshot, and the exchanges read it through a Mailbox.
//
// The table penstock_mail has the *letters*, each of which is a batch of elements from one shard to one shard. A
// *position* counts the bytes of the letters between two shards. The table penstock_exchanges says up to which position
// each shard has *sent* letters, and up to which it has *taken* them, which means delivered them to its stream.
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
