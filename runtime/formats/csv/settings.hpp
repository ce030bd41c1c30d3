// The arguments of from_csv(), which the parsers of all its files share.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "penstock/formats/from_csv.hpp"
#include "runtime/formats/folder_columns.hpp"
#include "runtime/formats/record_origin.hpp"
#include "runtime/formats/spelling.hpp"
#include "runtime/sources/text/file_parser.hpp"

namespace penstock::detail {

// The settings do not change once a parser has them. Each file gets a copy with its own `origin` and `folders`.
struct CsvSettings {
  // Returns the members as shapes, whose names refer to `members`.
  std::vector<MemberShape> shapes() const;

  RecordOrigin origin;
  CsvMembers members;  // empty if the records are vectors of cells
  FromCsvOptions options;
  void (*renew)(void* record) = nullptr;  // replaces the record with a default one
  std::vector<Spelling> spellings = {};   // one for each member
  FolderColumns folders = {};
};

std::unique_ptr<FileParser> make_csv_parser(std::shared_ptr<const CsvSettings> settings);
// Describes the options that decide which lines are records: see FileParser::division().
std::string division_of(const FromCsvOptions& options);

}  // namespace penstock::detail
