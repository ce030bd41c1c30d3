// Reads and writes the snapshots of one shard in the table penstock_pages, for persist() with PostgreSQL. StatePages
// groups the rows of the nodes into pages. Page 0 has everything else.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "runtime/connectors/postgres/state/session.hpp"
#include "runtime/state/state_pages.hpp"

namespace penstock::postgres {

// The pages of one shard. Use the class within transactions. Its functions throw Error, and it is not thread-safe.
class ShardPages {
 public:
  // `state` is the id of the shard's row in penstock_states.
  explicit ShardPages(std::uint64_t state) : state_(state) {}

  // The contents of the pages stay in memory, up to `kept_bytes`.
  detail::StoredState read(StateSession& session, std::size_t kept_bytes = SIZE_MAX);
  std::string read_page(StateSession& session, std::uint64_t number) const;
  // Writes the changes of the snapshot with this number. It needs a read() first, and again after each write() that may
  // not have been committed. `stored` has the indices of the nodes to write.
  void write(StateSession& session, std::uint64_t number, const detail::FileHeader& header,
             const detail::SnapshotContent& snapshot, const std::vector<std::size_t>& stored);
  std::uint64_t bytes() const { return pages_.bytes(); }

 private:
  const std::uint64_t state_;
  detail::StatePages pages_;
};

}  // namespace penstock::postgres
