// Defines the rows that from_postgres() reads, and their *digests*. A digest is a 64-bit hash by which the source
// recognises a row that it has emitted, without storing the row. State files have these digests, so the functions must
// not change.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace penstock::postgres {

// A cell is the text of one value, or nothing for NULL.
using Cell = std::optional<std::string>;
using Cells = std::vector<Cell>;

// Computes FNV-1a of the lengths and bytes of cells. NULL and an empty text have different digests.
class Digest {
 public:
  explicit Digest(std::uint64_t before = 0) : value_(before ^ 0xcbf29ce484222325) {}

  Digest& add(std::optional<std::string_view> cell) {
    mix(cell ? cell->size() + 1 : 0);
    for (const char c : cell.value_or("")) mix(static_cast<unsigned char>(c));
    return *this;
  }
  std::uint64_t value() const { return value_; }
  // Returns a value for a sum over rows in any order. With value(), changes in the last bytes of two rows could cancel
  // out.
  std::uint64_t summand() const {
    const std::uint64_t spread = (value_ ^ (value_ >> 32)) * 0x9e3779b97f4a7c15;
    return spread ^ (spread >> 29);
  }

 private:
  void mix(std::uint64_t part) { value_ = (value_ ^ part) * 0x100000001b3; }

  std::uint64_t value_;
};

inline Digest digest_of(const Cells& cells, std::uint64_t before = 0) {
  Digest digest(before);
  for (const Cell& cell : cells) digest.add(cell);
  return digest;
}

inline std::size_t bytes_of(const Cells& cells) {
  std::size_t bytes = 0;
  for (const Cell& cell : cells) bytes += cell ? cell->size() : 0;
  return bytes;
}

// Holds one row of a result. The source's option `position` may name a column whose values grow, and a *group* is all
// rows with one value in that column. The server supplies each row's place and group, because only it knows the type
// and collation with which positions compare.
struct ResultRow {
  enum class Place : std::uint8_t { kBefore, kAt, kAfter };

  Cells cells;  // one for each member
  // The following members are set only with the option position.
  std::string position = {};
  Place place = Place::kAfter;  // relative to the position at which the query continues
  bool begins_group = false;
  bool ends_group = false;
  std::uint64_t key = 0;      // a digest of the columns that identify the row, or 0 if there are none
  std::uint64_t content = 0;  // the summand of the members that stay the same unless the table changes
};

}  // namespace penstock::postgres
