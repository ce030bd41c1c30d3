// Finds out which of the rows at the position are new.
#pragma once

#include <cstddef>
#include <cstdint>
#include <unordered_map>
#include <vector>

#include "runtime/connectors/postgres/source/progress.hpp"
#include "runtime/connectors/postgres/source/rows.hpp"

namespace penstock::postgres {

// A row that differs from all emitted ones is new, unless an emitted row with its key is missing. Then it was updated. Rows without
// a key all count as having the same one, which can leave a doubt.
class EqualPositions {
 public:
  struct Outcome {
    std::vector<ResultRow> added;
    std::vector<ResultRow> updated;
    bool may_repeat = false;  // `added` may have updated rows
  };

  EqualPositions(Progress& progress, std::uint64_t key_columns);

  // Returns whether the row was emitted as it is.
  bool add(const ResultRow& row);
  // Brings the marks up to date, except for the added rows.
  Outcome finish();

 private:
  std::uint64_t identity_of(RowMark mark) const;

  Progress& progress_;
  const bool has_same_keys_;
  std::unordered_map<std::uint64_t, std::size_t> missing_;  // by identity
  std::vector<RowMark> found_;
  std::vector<ResultRow> unknown_;
};

}  // namespace penstock::postgres
