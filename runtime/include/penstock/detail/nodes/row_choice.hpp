// Decides which row look_up() uses if its sources have several rows with one key. A *refreshing* source reads its whole
// table again and again, but emits only the rows that are new. Suppose it has the rows A and B for one key, and B
// counts. If B is deleted, A must count again, although the source does not emit it again. So A must be kept.
//
// The *origin* of a row identifies it at its source (row_origin.hpp). A *plain* row is one that no source refreshes,
// and a *tombstone* is a row that says that its key has no value. LatestRows has a RowChoice for each key.
#pragma once

#include <cstdint>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/nodes/row_origin.hpp"
#include "penstock/detail/owned.hpp"

namespace penstock::detail {

class TableSweep;

// Decides which row counts for one key of look_up(). Most keys have one row, which the table stores, and this class
// then has only its origin. If refreshing sources have several rows for the key, it keeps a copy of each *candidate*.
// So another one can take over when the chosen row is deleted. Rows have no type here, so that all tables share this
// code.
class RowChoice {
 public:
  // The effect of a sweep on the key: none, its candidates have changed, or it has no row left. After kDoubtful the row
  // stays, although it may be one that a refreshing source has deleted.
  enum class Verdict : std::uint8_t { kSame, kChanged, kGone, kDoubtful };

  explicit RowChoice(RowOrigin origin, bool is_tombstone = false);
  RowChoice(RowChoice&& other) noexcept;
  ~RowChoice();

  // A tombstone from a refresh stays, because it hides the other rows of its key only while its source has it.
  bool is_tombstone() const { return is_tombstone_; }

  // Takes another row for the key. Returns the row that counts from now on, which the caller must copy. `present` is
  // the row that the table has now, and `calls` copies rows.
  const void* add(const void* present, const void* row, RowOrigin origin, bool is_tombstone, const ElementCalls& calls);
  // Drops the candidates that their sources no longer have, according to the sweep. After kChanged, the caller must
  // copy chosen(), and then call shrink().
  Verdict apply(const TableSweep& sweep);
  const void* chosen() const;
  // Frees the candidates if only one is left, because the table has a copy of that row.
  void shrink();

  // Saves the origin. Of the other candidates, only a plain one is saved, because the next run refreshes the rest.
  // Returns that candidate for the caller to write, or null.
  const void* save(SavedState& saved) const;
  // Loads the origin, and returns true if a plain candidate follows. Pass that row to add_fallback().
  bool load(SavedState& saved);
  void add_fallback(const void* present, const void* fallback, const ElementCalls& calls);

 private:
  struct Candidates;

  RowOrigin origin_;
  bool is_tombstone_;
  Owned<Candidates> candidates_;
};

}  // namespace penstock::detail
