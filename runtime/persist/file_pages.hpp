// The statements with which the state file stores the rows of nodes. They are in pages, as in PostgreSQL.
// Since format 3, a piece may be packed. Format 1 had a table row for each row of a node, and this file also reads and
// converts such a table.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "runtime/persist/database.hpp"
#include "runtime/state/state_pages.hpp"

namespace penstock::detail {

// The table `piece` of a state file. It must not outlive its Database, and its functions throw DatabaseError.
class FilePieces final : public PieceTable {
 public:
  static constexpr const char* kCreateTable =
      "CREATE TABLE piece(page INTEGER, piece INTEGER, checksum INTEGER, bytes BLOB, unpacked INTEGER,"
      " PRIMARY KEY(page, piece));";
  // The pieces of format 2 stay as they are, because none of them is packed.
  static constexpr const char* kConvertFormat2 = "ALTER TABLE piece ADD COLUMN unpacked INTEGER DEFAULT 0;";

  // A table of format 2 can only be read.
  explicit FilePieces(const Database& database, bool is_format_2 = false);

  void select(std::uint64_t first, std::uint64_t last, Visit visit) override;
  void erase(std::uint64_t page) override;
  void insert(std::uint64_t page, std::uint64_t piece, std::uint64_t checksum, std::string_view bytes) override;

 private:
  const Database& database_;
  const bool is_format_2_;
  // These statements are prepared at their first use.
  std::optional<Statement> erase_;
  std::optional<Statement> insert_;
  std::string buffer_;
};

// Gives the nodes of `state` their rows from the table `entry` of format 1. Throws DamagedPages or DatabaseError.
void read_entry_table(const Database& database, StoredState& state);
// Moves the rows of the table `entry` into pages, and drops that table. Call it within a transaction.
void convert_entry_table(Database& database, StatePages& pages);

}  // namespace penstock::detail
