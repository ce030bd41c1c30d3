// Finds out which rows are new among those that have the same value in the position column as the last emitted row.
// from_postgres() reads these rows again, because more rows with that value may have been added.
#pragma once

#include <cstddef>
#include <cstdint>
#include <unordered_map>
#include <vector>

#include "runtime/connectors/postgres/source/progress.hpp"
#include "runtime/connectors/postgres/source/rows.hpp"

namespace penstock::postgres {

// Compares such rows of one result with the RowMarks, which are the digests of the emitted ones. A row that differs
// from all emitted ones is new, unless an emitted row with its key is missing. In that case it was updated. Rows
// without a key all count as having the same one, which can leave a doubt. Call add() for each row and then finish(),
// on the loop's thread.
class EqualPositions {
 public:
  struct Outcome {
    std::vector<ResultRow> added;
    std::vector<ResultRow> updated;
    bool may_repeat = false;  // `added` may have updated rows
  };

  EqualPositions(Progress& progress, std::uint64_t key_columns);

  // Takes the next row, and returns whether it was emitted as it is.
  bool add(const ResultRow& row);
  // Sorts the unknown rows into added and updated ones. It also brings the marks up to date, except for the added rows.
  Outcome finish();

 private:
  std::uint64_t identity_of(RowMark mark) const;

  Progress& progress_;
  const bool has_same_keys_;
  std::unordered_map<std::uint64_t, std::size_t> missing_;  // counts the marks not found yet, by identity_of()
  std::vector<RowMark> found_;
  std::vector<ResultRow> unknown_;
};

}  // namespace penstock::postgres
