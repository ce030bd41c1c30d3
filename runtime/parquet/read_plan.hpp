// Matches the members of a struct with the columns of one Parquet file.
#pragma once

#include <parquet/arrow/schema.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "runtime/parquet/batch_cursor.hpp"
#include "runtime/parquet/column_reader.hpp"

namespace penstock::detail {

// The arguments of from_parquet().
struct ReadSettings {
  std::string path;
  CsvMembers listed;  // owns names of the members
  std::vector<MemberShape> members;
  std::vector<Spelling> spellings;  // one for each member
  bool may_round = false;
};

struct ReadPlan {
  // Throws Misfit, or UnreadableFile with the subject. The settings must outlive the result.
  static ReadPlan of(const BatchCursor& file, const std::string& path, const std::string& subject,
                     const ReadSettings& settings);

  void bind(const BatchCursor::Batch& batch) const;

  std::map<int, ColumnReader*> int96_readers;  // by leaf
  std::vector<int> leaves;                     // the columns to read, in the order of the file
  std::unique_ptr<ColumnReader> row;           // for a struct array of these
  std::unique_ptr<std::size_t> text_bytes = std::make_unique<std::size_t>();
  std::string warning;  // if an optional member may have a wrong name
};

}  // namespace penstock::detail
