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

struct CsvSettings {
  // Their names refer to `members`.
  std::vector<MemberShape> shapes() const;

  RecordOrigin origin;
  CsvMembers members;  // empty for rows of cells
  FromCsvOptions options;
  void (*renew)(void* record) = nullptr;  // as in FileSetup
  std::vector<Spelling> spellings = {};   // one for each member
  FolderColumns folders = {};
};

std::unique_ptr<FileParser> make_csv_parser(std::shared_ptr<const CsvSettings> settings);
// See FileParser::division().
std::string division_of(const FromCsvOptions& options);

}  // namespace penstock::detail
