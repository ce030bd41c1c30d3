// Matches the columns of a CSV file with the members of a struct, and reads rows into that struct. The parser of
// from_csv() (parser.hpp) uses it. With the header "Unit Price,id", the member unit_price is *bound* to column 0.
//
// A cell such as 1,234 is *ambiguous*, because countries spell numbers and dates differently. So each column collects
// *evidence* from its other cells: 7,5 shows that the comma is the decimal mark. If the evidence does not suffice, the
// parser searches the rows ahead for more.
//
// A Shape describes the type of a member. A Refusal is the reason why a cell cannot be read, or null. A member without
// a column may get its value from the name of a folder, such as day=2026-03-04 (folder_columns.hpp).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "runtime/formats/csv/file_evidence.hpp"
#include "runtime/formats/csv/plain_rows.hpp"
#include "runtime/formats/csv/rows.hpp"
#include "runtime/formats/csv/settings.hpp"

namespace penstock::detail {

// Returns the text of a cell, which may be in `scratch`. With `has_guards`, it removes the apostrophe or ="..." with
// which to_csv() protects a text from spreadsheets.
std::string_view text_of(const CsvCell& cell, const CsvDialect& dialect, bool has_guards, std::string& scratch);
// Whether the option null_marks lists the text of the cell, which then means "no value".
bool is_null_mark(const CsvCell& cell, const FromCsvOptions& options);

// The columns of one header, each bound to its member. For each column it collects a DialectEvidence, which decides
// what an ambiguous cell such as 1,234 means. The parser also makes such objects for rows that may be headers, to see
// how well they fit. Not thread-safe.
class CsvColumns {
 public:
  // The reason why a row cannot be read.
  struct Mistake {
    std::string column;  // empty if the mistake is in the whole row
    std::string why;
    bool is_ambiguous = false;     // the cell has two meanings, so more evidence may make it readable
    bool may_be_fraction = false;  // the cell is like 1.234
    bool is_searched = false;      // the cells ahead in its column have been looked at
    std::size_t index = 0;         // the index of the column
  };

  // Without a header, the columns are in the order of the members. `settings` must outlive the object.
  CsvColumns(const CsvSettings& settings, const CsvDialect& dialect, const CsvRow* header);

  // The number of members that have a column, which says how well the header fits.
  std::size_t matched() const { return bound_.size(); }
  std::size_t size() const { return names_.size(); }
  // Whether some member has a column, and each required member has a column or a folder. A member is required if it is
  // expected in the file and is no std::optional.
  bool is_complete() const { return matched() > 0 && missing(true).empty(); }
  // Returns the first required member without a column, or null. If is_complete(), that member gets its value from the
  // name of a folder.
  const CsvMember* first_unbound() const;
  // These three functions return names for a message, or an empty text: the members without a column, all columns, and
  // a member with several columns.
  std::string missing(bool required) const;
  std::string found() const;
  const std::string& duplicate() const { return duplicate_; }
  // Throws UnreadableFile if the name of a folder does not fit its member. Call it before the first row.
  void check_folders() const;

  const std::vector<std::string>& names() const { return names_; }
  const CsvDialect& dialect() const { return dialect_; }
  // Whether all bound members are texts. Then no cell can fail, not even one of a header.
  bool has_only_text() const { return has_only_text_; }

  // Whether the row has exactly the names of these columns.
  bool is_header(const CsvRow& row) const;
  // Tests quickly whether the row could be a further header. It is true for every complete header with this separator.
  bool may_be_header(const CsvRow& row) const;
  // Whether the row has the right length, and no cell that fails in every spelling.
  bool could_read(const CsvRow& row) const;
  // Whether all cells of the row are empty.
  bool is_empty(const CsvRow& row) const;
  // Returns nothing if the row has the right number of cells.
  std::optional<Mistake> check_length(const CsvRow& row) const;
  // Reads a row of the right length into the record, and returns its first mistake. Its cells add to the evidence.
  std::optional<Mistake> read(const CsvRow& row, void* record);

  // The fast path, in plain_columns.cpp. It reads one row into each record, and stops before the first row that needs
  // read() or may be a header. Returns the number of rows that it has read.
  std::size_t read_plain(const PlainRows& rows, RecordSpan records);

  // Collects the evidence of a row that lies ahead, without reading it into a record.
  void learn_from(const CsvRow& row);
  // Call it when learn_from() has seen the rows ahead. If this column still lacks evidence, it then follows the others.
  void end_search(std::size_t column);
  // Begins the rows after a repeated header, which may come from a file with another spelling.
  void begin_part();
  // From now on, 1.234 is a fraction unless the file shows otherwise. Returns false if that changes nothing.
  bool expect_points();

  // The evidence so far. A parser that continues in the middle of the file needs it, after a restart or on a worker.
  struct Learned {
    std::map<std::uint32_t, std::uint32_t> shown;  // DialectEvidence::shown, by column
    bool expects_points = false;
  };
  Learned learned() const;
  void set_learned(const Learned& learned);
  // Returns a counter that grows when the result of learned() may have changed.
  std::uint64_t changes() const { return changes_; }

 private:
  // A member with its column, and the evidence that the cells of that column have given.
  struct Bound {
    const CsvMember* member;
    const Shape* shape;     // the shape of the value, within the optional if there is one
    const Shape* optional;  // null unless the member is a std::optional
    const Spelling* spelling;
    std::size_t column;
    DialectEvidence evidence = {};
    YearFinder years = {};  // finds the place of the year in dates such as 17/06/09
  };

  void bind(const CsvMember& member, std::size_t column);
  void bind_header();
  const FolderValue* in_folder(const CsvMember& member) const;
  bool is_key_name(std::string_view text) const;
  bool is_nothing(const Bound& bound, const CsvCell& cell, std::string_view text) const;
  Refusal try_cell(const Bound& bound, const CsvRow& row, DialectEvidence& evidence) const;
  Mistake mistake_of(const Bound& bound, const CsvCell& cell, Refusal why);
  bool is_bound(const CsvMember& member) const;
  Refusal read_member(Bound& bound, const CsvCell& cell, char* to);
  unsigned shown_in_file() const;
  bool read_quietly(Bound& bound, std::string_view raw, char* to);
  template <class Shortcut>
  std::size_t read_cells(Bound& bound, PlainRows::Column cells, RecordSpan members, Shortcut shortcut);
  std::size_t read_column(Bound& bound, const PlainRows& rows, RecordSpan members);
  void reconsider();

  const CsvSettings* settings_;
  const CsvMembers* members_;
  CsvDialect dialect_;
  std::vector<std::string_view> key_names_;  // each complete header has one of them
  bool has_only_text_ = false;
  std::vector<std::string> names_;                 // the name of each column, also of those without a member
  std::vector<Bound> bound_;                       // sorted by column
  std::vector<const FolderValue*> folder_values_;  // the values of the members without a column
  std::size_t least_cells_ = 0;                    // a row with fewer cells is too short
  std::string duplicate_;
  bool quotes_all_ = false;  // the header has quotes around all cells, so "" is an empty cell like any other
  // Is set by expect_points().
  bool expects_points_ = false;
  std::uint64_t changes_ = 0;
  mutable std::string scratch_;
};

}  // namespace penstock::detail
