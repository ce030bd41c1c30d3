// Notices that the server has lost mail which this copy has already read. *Mail* is the elements that shards send to
// each other through exchange(), in batches called *letters*. After a failover to an asynchronous replica, a sender may
// continue from an earlier snapshot and send its elements again. So a snapshot of the receiver must not save the
// effects of the lost letters.
//
// This file remembers the last letter from each sender, and checks that the server still has it. The sender may have
// written another letter at the same position in its mail. So a letter is recognised by its checksum and by the
// transaction that has written it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "penstock/detail/mutex.hpp"
#include "runtime/connectors/postgres/state/session.hpp"
#include "runtime/state/lease.hpp"
#include "runtime/state/mail.hpp"

namespace penstock::postgres {

// The mailbox of a copy notes letters here, and each snapshot and each new connection of the mailbox checks them. The
// class is thread-safe.
class ReadLetters {
 public:
  // `state` is the id of the shard's row.
  ReadLetters(std::uint64_t state, std::shared_ptr<detail::Lease> lease) : state_(state), lease_(std::move(lease)) {}

  // Notes a letter that was read. `transaction` is the xmin of the letter's row.
  void note(const std::string& node, const detail::Letter& letter, std::uint64_t transaction);
  // Checks that the server has each noted letter, or a snapshot of this shard that has delivered it. Otherwise it gives
  // up the lease, so that this copy writes nothing more, and throws.
  void check(StateSession& session) const;

 private:
  struct Last {
    std::uint64_t position = 0;
    std::uint64_t transaction = 0;
    std::string checksum;  // the last bytes of the letter
  };

  const std::uint64_t state_;
  const std::shared_ptr<detail::Lease> lease_;
  mutable detail::Mutex mutex_;
  std::map<std::string, std::map<std::size_t, Last>> last_ PENSTOCK_GUARDED_BY(mutex_);  // by node and sender
};

}  // namespace penstock::postgres
