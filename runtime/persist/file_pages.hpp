// The statements with which the state file stores the rows of nodes. Format 2 has them in pages, like PostgreSQL.
// Format 1 had a table row for each, and this file also reads and converts such a table.
#pragma once

#include <cstdint>
#include <string_view>

#include "runtime/persist/database.hpp"
#include "runtime/state/state_pages.hpp"

namespace penstock::detail {

// The table `piece` of a state file. It must not outlive its Database, and its functions throw DatabaseError.
class FilePieces final : public PieceTable {
 public:
  static constexpr const char* kCreateTable =
      "CREATE TABLE piece(page INTEGER, piece INTEGER, checksum INTEGER, bytes BLOB, PRIMARY KEY(page, piece));";

  explicit FilePieces(const Database& database);

  void select(std::uint64_t first, std::uint64_t last, Visit visit) override;
  void erase(std::uint64_t page) override;
  void insert(std::uint64_t page, std::uint64_t piece, std::uint64_t checksum, std::string_view bytes) override;

 private:
  const Database& database_;
  Statement erase_;
  Statement insert_;
};

// Gives the nodes of `state` their rows from the table `entry` of format 1. Throws DamagedPages or DatabaseError.
void read_entry_table(const Database& database, StoredState& state);
// Moves the rows of the table `entry` into pages, and drops that table. Call it within a transaction.
void convert_entry_table(Database& database, StatePages& pages);

}  // namespace penstock::detail
