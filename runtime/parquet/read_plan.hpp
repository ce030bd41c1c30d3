// Matches the members of a struct with the columns of one Parquet file.
#pragma once

#include <parquet/arrow/schema.h>

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "runtime/parquet/column_reader.hpp"

namespace penstock::detail {

struct ReadPlan {
  // Throws Misfit. Folders in the path, such as day=2026-03-04, supply members that have no column.
  static ReadPlan of(const parquet::arrow::SchemaManifest& schema, std::span<const MemberShape> members,
                     const std::string& path, bool may_round);

  std::vector<int> leaves;            // the columns to read, in the order of the file
  std::unique_ptr<ColumnReader> row;  // for a struct array of these
  std::string warning;                // if an optional member may have a wrong name
};

}  // namespace penstock::detail
