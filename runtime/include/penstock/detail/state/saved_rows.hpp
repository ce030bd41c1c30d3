// Notes which entries of a node have changed since its last snapshot. It does nothing in a graph without persist().
#pragma once

#include <cstddef>
#include <cstdint>

#include "penstock/detail/owned.hpp"

namespace penstock {
class SavedState;
}

namespace penstock::detail {

// A member of each entry. The entry must not move after its first touch().
struct SavedRow {
  std::uint32_t id = 0;      // in the file; 0 until it is saved
  std::uint32_t change = 0;  // its position among the changes, counted from 1
};

class SavedRows {
 public:
  SavedRows();
  ~SavedRows();
  SavedRows(const SavedRows&) = delete;
  SavedRows& operator=(const SavedRows&) = delete;

  // Call it for an entry that is new or changes. SavedState::rows() gets the two pointers back.
  void touch(SavedRow& row, void* entry, const void* owner = nullptr) {
    if (changes_ && row.change == 0) [[unlikely]]
      note(row, entry, owner);
  }
  // Call it before an entry is destroyed.
  void erase(SavedRow& row) {
    if (changes_) [[unlikely]]
      forget(row);
  }
  // Entries are loaded in the order of the touch() calls that made them change. To replace that order, call reorder()
  // and then put_before() for all changed entries, from the last to the first.
  void reorder();
  void put_before(SavedRow& row, void* entry);

  struct Changes;

 private:
  friend class penstock::SavedState;
  void note(SavedRow& row, void* entry, const void* owner);
  void forget(SavedRow& row);

  Owned<Changes> changes_;
};

}  // namespace penstock::detail
