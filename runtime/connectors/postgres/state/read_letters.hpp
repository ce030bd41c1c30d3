// Remembers the last letter (a batch of an exchange's mail) that a copy has read from each sender, to notice that the
// server has lost it. A snapshot must not save the effects of mail that its sender no longer knows.
//
// After a failover to an asynchronous replica, the sender continues from an earlier snapshot, and may send other
// letters to the same positions. So a letter is recognised by its checksum and by the transaction that has written it.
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
  // Ends the copy and throws, unless the server has each noted letter, or a snapshot that has taken it.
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
