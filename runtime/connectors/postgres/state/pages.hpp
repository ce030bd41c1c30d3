// Reads and writes the snapshots of one shard in the table penstock_pages, for persist() with PostgreSQL.
//
// A node saves its keyed state as numbered values (a snapshot calls them rows), and each snapshot has only the changed
// ones. A table row for each value would cost the server more time than the stream needs to change that value. So the
// values are grouped into *pages*:
// - A page has 4,096 *slots*, each for one value of one node.
// - A snapshot appends an *entry* to the page for each changed value. Only the last entry of a slot counts: it is the
//   *present* one. A page is written again when most of it is out of date.
// - A page is stored as *pieces* of up to 64 KiB, one in each table row.
// - Page 0 has everything that is not keyed.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "runtime/connectors/postgres/state/session.hpp"
#include "runtime/state/state_store.hpp"

namespace penstock::postgres {

// Remembers the size of each page and slot, so that write() can choose between appending and rewriting. These sizes
// must match the table. Use the class within transactions. Its functions throw Error, and it is not thread-safe.
class StatePages {
 public:
  // `state` is the id of the shard's row in penstock_states.
  explicit StatePages(std::uint64_t state) : state_(state) {}

  detail::StoredState read(StateSession& session);
  // Writes the changes of the snapshot with this number. It needs a read() first, and again after each write() that may
  // not have been committed. `stored` has the indices of the nodes to write.
  void write(StateSession& session, std::uint64_t number, const detail::FileHeader& header,
             const detail::SnapshotContent& snapshot, const std::vector<std::size_t>& stored);
  std::uint64_t bytes() const;

 private:
  struct Page {
    void set_size(std::size_t slot, std::size_t size);

    std::vector<std::uint32_t> sizes;  // the size of the present entry in each slot
    std::uint64_t present_bytes = 0;   // the sum of `sizes`
    std::uint64_t bytes = 0;
    std::uint64_t pieces = 0;
  };
  using Visit = absl::FunctionRef<void(std::uint64_t page, std::uint64_t pieces, std::string& content)>;

  void fetch(StateSession& session, const std::string& condition, Visit visit) const;
  void read_entries(std::uint64_t number, std::string_view content, detail::StoredState& state);
  void write_page(StateSession& session, std::uint64_t number, const detail::NodeChanges& node,
                  std::span<const detail::RowChange> rows);
  void clear(std::uint64_t number);
  void append(StateSession& session, std::uint64_t number, std::string_view content);
  void flush(StateSession& session);
  std::uint64_t pieces_of_entries() const;

  const std::uint64_t state_;
  std::map<std::uint64_t, Page> pages_;
  // The next two members collect changes until flush().
  std::string cleared_;  // the numbers of the pages to delete, with commas
  std::string rows_;     // the new pieces, as input for COPY
};

}  // namespace penstock::postgres
