// A store groups the saved rows of a node into *pages* of 4,096 *slots*, each for the row with one key. The content of
// a page is a list of *entries*, each with a slot, a turn and a value. Only the last entry of a slot counts: it is the
// *present* one. This file has that encoding, and the class through which a restart reads the rows page by page.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "penstock/error.hpp"

namespace penstock::detail {

// The low bits of a row's key are its slot, and the other bits choose its page within the node.
inline constexpr unsigned kSlotBits = 12;
inline constexpr std::uint64_t kPageSlots = std::uint64_t{1} << kSlotBits;
// An entry has this many bytes before its value.
inline constexpr std::size_t kEntryHeadBytes = 16;

// A row of a snapshot that a store has read. RowChange explains its key and its turn. Its value points into its page.
struct LoadedRow {
  std::uint64_t key;
  std::uint64_t turn;
  std::string_view value;
};

// Says which check a page has failed. Each store catches it, and adds its own advice.
class DamagedPages : public Error {
 public:
  using Error::Error;
};
void require_sound_pages(bool is_sound, const char* what);

// The error of a store that cannot return a page, although it has checked that page before.
class UnreadablePage : public Unavailable {
 public:
  using Unavailable::Unavailable;
};

// Appends an entry to the content of a page. The turn 0 erases the slot.
void add_page_entry(std::string& content, const LoadedRow& row);
// Returns the present rows of the page with this number, in the order of their keys. Throws DamagedPages.
std::vector<LoadedRow> present_rows(std::uint64_t page, std::string_view content);

// The rows of one node in the last snapshot. The object keeps the content of some or all pages, and fetches the others
// from the store when they are visited. So a restart does not hold the encoded state beside the decoded one.
class StoredRows {
 public:
  // Returns the content of the node's page with this number.
  using Fetch = std::function<std::string(std::uint64_t page)>;
  using Visit = absl::FunctionRef<void(const LoadedRow&)>;
  using VisitPage = absl::FunctionRef<void(std::span<const LoadedRow>)>;

  // These two add rows, whose keys must be above all earlier ones. add_page() takes the present rows of a page, and its
  // content if that is to stay in memory.
  void add(const LoadedRow& row);
  void add_page(std::span<const LoadedRow> rows, std::string_view content);
  void fetch_with(Fetch fetch) { fetch_ = std::move(fetch); }

  std::size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  std::uint64_t value_bytes() const { return value_bytes_; }

  // Returns all rows in the order of their keys. Requires that all pages are in memory.
  std::vector<LoadedRow> all() const;
  // The next two functions visit the rows whose keys are at least `from` and below `to`. Both numbers must be multiples
  // of kPageSlots. The first function has one page in memory at a time, and follows the keys.
  void visit_pages(std::uint64_t from, std::uint64_t to, VisitPage visit) const;
  // Follows the turns. A page is in memory from the turn of its first row to that of its last one, and `opened` gets
  // its rows before `visit` does.
  void visit_in_turn(std::uint64_t from, std::uint64_t to, VisitPage opened, Visit visit) const;

 private:
  struct Page {
    std::uint64_t number;
    std::uint64_t first_turn = UINT64_MAX;
    std::size_t rows = 0;
    std::string content = {};  // It is empty if the page must be fetched.
  };

  Page& count(const LoadedRow& row);
  std::span<const Page> pages_between(std::uint64_t from, std::uint64_t to) const;
  // Returns the rows of a page, which may point into `fetched`.
  std::vector<LoadedRow> open(const Page& page, std::string& fetched) const;

  std::vector<Page> pages_;
  Fetch fetch_;
  std::size_t size_ = 0;
  std::uint64_t value_bytes_ = 0;
};

}  // namespace penstock::detail
