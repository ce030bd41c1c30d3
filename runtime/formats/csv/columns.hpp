// Matches the columns of a CSV file with the members of a struct, and reads rows into it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "penstock/formats/column.hpp"
#include "runtime/formats/csv/rows.hpp"
#include "runtime/formats/spelling.hpp"

namespace penstock::detail {

// Returns the text of a cell. It may be in `scratch`.
std::string_view text_of(const CsvCell& cell, bool has_guards, std::string& scratch);

class CsvColumns {
 public:
  struct Mistake {
    std::string column;  // empty if it is in the whole row
    std::string why;
    bool is_ambiguous = false;
    bool may_be_fraction = false;  // like 1.234
  };

  // Without a header, the columns are in the order of the members. `members` and `spelling` must outlive it.
  CsvColumns(const CsvMembers& members, const Spelling& spelling, bool has_guards, const CsvRow* header);

  // How well the header fits.
  std::size_t matched() const { return bound_.size(); }
  std::size_t size() const { return names_.size(); }
  bool is_complete() const { return matched() > 0 && missing(true).empty(); }
  // These return a list for a message, or an empty text.
  std::string missing(bool required) const;
  std::string found() const;
  const std::string& duplicate() const { return duplicate_; }

  bool is_header(const CsvRow& row) const;
  bool is_empty(const CsvRow& row) const;
  // Returns nothing if the row has the right number of cells.
  std::optional<Mistake> check_length(const CsvRow& row) const;
  // For a row of the right length.
  std::optional<Mistake> read(const CsvRow& row, void* record);

  // Splits and reads the first row in one pass. Returns its size without the line end. Returns 0
  // if the row has anything unusual, such as a quote or a mistake. A zero byte must follow the text.
  std::size_t read_plain(std::string_view text, char separator, void* record);

  // Notes how the row spells numbers and dates.
  void learn_from(const CsvRow& row);
  // From now on, 1.234 is a fraction unless the file shows otherwise. Returns false if that changes nothing.
  bool expect_points();

  // The spelling that the file has shown, for another run.
  struct Learned {
    std::map<std::uint32_t, std::uint32_t> shown;  // by column
    bool expects_points = false;
  };
  Learned learned() const;
  void set_learned(const Learned& learned);

 private:
  struct Bound {
    const CsvMember* member;
    const Shape* shape;     // of the value
    const Shape* optional;  // null unless the member is one
    std::size_t column;
    Habits habits = {};
  };

  void bind(const CsvMember& member, std::size_t column);
  void match(bool exactly);
  bool is_bound(const CsvMember& member) const;
  Refusal read_member(Bound& bound, const CsvCell& cell, char* to);
  unsigned shown_in_file() const;
  const char* read_plain_cell(Bound& bound, const char* at, const char* end, char separator, char* to);
  void reconsider();

  const CsvMembers* members_;
  const Spelling* spelling_;
  bool has_guards_;
  std::vector<std::string> names_;
  std::vector<Bound> bound_;
  std::size_t least_cells_ = 0;
  std::string duplicate_;
  bool quotes_all_ = false;  // so "" is an empty cell like any other
  bool expects_points_ = false;
  std::string scratch_;
};

}  // namespace penstock::detail
