// Keeps the saved rows of all nodes in a table of a database. The state file and PostgreSQL share this code.
//
// A table row for each saved row would cost the database more time than the stream needs to change that row. So the
// rows are grouped into pages (stored_rows.hpp):
// - A snapshot appends an entry to the page of each changed row. A page is written again when most of it is out of
//   date.
// - A page is stored as *pieces* of up to 64 KiB, one in each table row.
// - The number of a page in the table has the id of its node in the high bits. No node has the id 0, so a store may use
//   page 0 for other data.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "runtime/state/state_store.hpp"

namespace penstock::detail {

inline constexpr std::size_t kPagePieceBytes = std::size_t{64} << 10;

// The table of a database that has the pieces of one state. Its functions throw the errors of that database.
class PieceTable {
 public:
  using Visit = absl::FunctionRef<void(std::uint64_t page, std::uint64_t checksum, std::string_view bytes)>;

  // Visits the pieces of the pages from `first` to `last`, in their order.
  virtual void select(std::uint64_t first, std::uint64_t last, Visit visit) = 0;
  virtual void erase(std::uint64_t page) = 0;
  virtual void insert(std::uint64_t page, std::uint64_t piece, std::uint64_t checksum, std::string_view bytes) = 0;

 protected:
  ~PieceTable() = default;
};

// Remembers the size of each page and slot, so that write() can choose between appending and rewriting. These sizes
// must match the table, so call read() first, and again after each transaction that may not have been committed. The
// functions throw DamagedPages, and are not thread-safe.
class StatePages {
 public:
  // Checks all pages, and gives the nodes of `state` their rows. The contents of the first pages stay in memory, up to
  // `kept_bytes`. If the table has a page 0, `read_page_zero` gets it before all others, and may add the nodes.
  void read(PieceTable& table, StoredState& state, std::size_t kept_bytes,
            absl::FunctionRef<void(std::string_view)> read_page_zero);
  // Returns the content of one page. It needs no read().
  static std::string read_page(PieceTable& table, std::uint64_t number);

  // Removes the pages of dropped nodes, and writes the changed rows of the nodes whose indices are in `stored`.
  void write(PieceTable& table, const FileHeader& header, const SnapshotContent& snapshot,
             const std::vector<std::size_t>& stored);
  // Writes the changed rows of the node with this id. They must be sorted by key.
  void write_rows(PieceTable& table, std::uint64_t id, const NodeChanges& node);
  void replace_page_zero(PieceTable& table, std::string_view content);

  std::uint64_t bytes() const;
  // Counts the pieces of all pages except page 0. A store saves this number, to notice a missing piece.
  std::uint64_t pieces() const;

 private:
  struct Page {
    void set_size(std::size_t slot, std::size_t size);

    std::vector<std::uint32_t> sizes;  // Each slot has the size of its present entry here.
    std::uint64_t present_bytes = 0;   // This is the sum of `sizes`.
    std::uint64_t bytes = 0;
    std::uint64_t pieces = 0;
  };

  void write_page(PieceTable& table, std::uint64_t number, const NodeChanges& node, std::span<const RowChange> rows);
  void clear(PieceTable& table, std::uint64_t number);
  void append(PieceTable& table, std::uint64_t number, std::string_view content);

  std::map<std::uint64_t, Page> pages_;
};

}  // namespace penstock::detail
