// Holds the arguments of one call of from_csv(), which the parsers of all its files need. settings.cpp checks these
// arguments, and sends them to workers that parse blocks. parser.hpp has the parser.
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

// The arguments that all files share. They do not change once a parser has them.
struct CsvArguments {
  CsvMembers members;  // empty if the records are vectors of cells
  FromCsvOptions options;
  void (*renew)(void* record) = nullptr;  // replaces the record with a default one
  // Each member has a Spelling, which has the options for its numbers and times.
  std::vector<Spelling> spellings = {};
  std::vector<MemberShape> shapes = {};  // the same members; the names refer to `members`
};

// The settings for one file. They refer to the arguments, because a copy for each small file would cost time.
struct CsvSettings {
  std::shared_ptr<const CsvArguments> arguments;
  RecordOrigin origin;    // names the source and the file in messages
  FolderColumns folders;  // the values that members get from folders such as day=2026-03-04
  const CsvMembers& members = arguments->members;
  const FromCsvOptions& options = arguments->options;
};

std::unique_ptr<FileParser> make_csv_parser(std::shared_ptr<const CsvSettings> settings);
// Returns the options that decide which lines are records, as a text. A restart may find its position by counting
// records, so these options must not change then. See FileParser::division().
std::string division_of(const FromCsvOptions& options);

}  // namespace penstock::detail
