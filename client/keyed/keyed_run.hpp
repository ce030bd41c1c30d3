// Collects the results of keyed_accumulate() for a run of consecutive elements. The node sends elements to the workers
// by key, so the results of one run come from several tasks, in any order. For example, a run with the keys a, b, a may
// get its first and third result from one task, and its second from another. KeyedRun puts them back in order.
// RemoteKeyedAccumulateNode owns these objects.
#pragma once

#include <cstddef>
#include <cstdint>
#include <exception>
#include <list>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "client/run_cells.hpp"

namespace penstock::detail {

// Holds consecutive elements of a keyed_accumulate(), which may have different keys. Their results come from several
// tasks and go into one cell, so that the nodes downstream handle them as one run. That cell settles once: when the
// last element is finished, or earlier at divide(). The elements keep their addresses, because the keys link them.
class KeyedRun {
 public:
  struct Element {
    std::string_view value;   // The value is empty once the element is finished.
    Element* next = nullptr;  // This is the next element of the same key, possibly in another run.
    KeyedRun* run = nullptr;
    // The element's result is at this position in results_.
    std::uint32_t result_at = 0;
    std::uint32_t result_size = 0;
  };

  // An empty value stands for an element that a filter has dropped, and gets an empty result. `owner` has the bytes of
  // the values.
  KeyedRun(RunValues values, CellPtr owner);
  KeyedRun(const KeyedRun&) = delete;
  KeyedRun& operator=(const KeyedRun&) = delete;

  Element& operator[](std::size_t index) { return elements_[index]; }
  // Returns the cell for the results of the whole run.
  const CellPtr& cell() const { return cell_; }

  // Finishes an element with the pair of its key and its result. A pair is encoded as its two parts.
  void finish(Element& element, std::string_view key, std::string_view result);
  void fail(Element& element, std::exception_ptr error);
  void fail_rest(const std::exception_ptr& error);
  bool is_finished() const { return unfinished_ == 0; }

  // Returns whether finished results wait here for other elements.
  bool holds_results() const { return !is_settled_ && unfinished_ < inputs_; }
  // Passes the finished results on, and gives each unfinished element a cell of its own.
  void divide();

  // Only the node that owns the run uses these two members. They are the run's position in the node's list, and whether
  // holds_results() was true at an earlier check for slow keys.
  std::list<KeyedRun>::iterator position;
  bool has_held_results = false;

 private:
  std::size_t index_of(const Element& element) const { return static_cast<std::size_t>(&element - elements_.data()); }
  void count(Element& element);
  void copy_values();

  std::vector<Element> elements_;
  CellPtr owner_;
  const CellPtr cell_ = std::make_shared<Cell>();
  // So many elements have entered with a value, because no filter has dropped them.
  std::size_t inputs_ = 0;
  std::size_t unfinished_ = 0;
  std::string results_;
  // This maps indexes to the cells of the failed elements. After divide(), it has those of the unfinished elements.
  std::unordered_map<std::size_t, CellPtr> own_cells_;
  // divide() has passed the run's results on.
  bool is_settled_ = false;
};

}  // namespace penstock::detail
