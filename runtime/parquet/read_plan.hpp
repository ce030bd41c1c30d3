// Decides how from_parquet() fills the program's struct from one file. It matches the members with the columns by name,
// and chooses a ColumnReader for each pair. A member without a column gets its value from a folder such as
// day=2026-03-04, or stays empty if it is optional. Each file gets its own plan, because the files of a dataset may
// have different columns and types.
//
// A *leaf* is a column without nested columns, and is named by its index in the file.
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
  CsvMembers listed;  // owns the names of the members that the user has renamed
  std::vector<MemberShape> members;
  std::vector<Spelling> spellings;  // one for each member
  bool may_round = false;
};

// Says which columns of one file are read, and has the tree of ColumnReaders that fills a record from them. Call bind()
// for each new batch. Not thread-safe.
struct ReadPlan {
  // Makes the plan for a file. Throws Misfit, or an UnreadableFile whose message begins with `subject`. The settings
  // must outlive the result.
  static ReadPlan of(const BatchCursor& file, const std::string& path, const std::string& subject,
                     const ReadSettings& settings);

  void bind(const BatchCursor::Batch& batch) const;

  // The readers of INT96 timestamps need a second array with milliseconds: see Int96CellReader.
  std::map<int, ColumnReader*> int96_readers;  // by leaf
  std::vector<int> leaves;                     // the columns to read, in the order of the file
  std::unique_ptr<ColumnReader> row;           // reads a struct array of those columns into a record
  // All readers of the plan count the bytes of their texts here: see ColumnReader::read_rows().
  std::unique_ptr<std::size_t> text_bytes = std::make_unique<std::size_t>();
  std::string warning;  // is set if an optional member may have a wrong name
};

}  // namespace penstock::detail
