// Consecutive elements in a keyed_accumulate(). Their results come from several tasks, and go into one cell.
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

class KeyedRun {
 public:
  struct Element {
    std::string_view value;   // until it is finished
    Element* next = nullptr;  // of the same key
    KeyedRun* run = nullptr;
    std::uint32_t result_at = 0;
    std::uint32_t result_size = 0;
  };

  // An empty value was dropped by a filter, and stays so. `owner` has the bytes of the values.
  KeyedRun(RunValues values, CellPtr owner);
  KeyedRun(const KeyedRun&) = delete;
  KeyedRun& operator=(const KeyedRun&) = delete;

  Element& operator[](std::size_t index) { return elements_[index]; }
  // It settles when all elements are finished, or at divide().
  const CellPtr& cell() const { return cell_; }

  // The result is a pair, which is encoded as its parts.
  void finish(Element& element, std::string_view key, std::string_view result);
  void fail(Element& element, std::exception_ptr error);
  void fail_rest(const std::exception_ptr& error);
  bool is_finished() const { return unfinished_ == 0; }

  // Whether results wait here for other elements.
  bool holds_results() const { return !is_settled_ && unfinished_ < inputs_; }
  // Passes these results on, and gives each other element a cell of its own.
  void divide();

  // For the owner.
  std::list<KeyedRun>::iterator position;
  bool has_held_results = false;

 private:
  std::size_t index_of(const Element& element) const { return static_cast<std::size_t>(&element - elements_.data()); }
  void count(Element& element);
  void copy_values();

  std::vector<Element> elements_;
  CellPtr owner_;
  const CellPtr cell_ = std::make_shared<Cell>();
  std::size_t inputs_ = 0;
  std::size_t unfinished_ = 0;
  std::string results_;
  std::unordered_map<std::size_t, CellPtr> own_cells_;  // by index: of failed elements, and after divide()
  bool is_settled_ = false;
};

}  // namespace penstock::detail
