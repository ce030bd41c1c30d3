// Collects the elements of a run until it leaves the scatter gate.
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/run_cells.hpp"
#include "penstock/detail/remote_element.hpp"

namespace penstock::detail {

class OpenRun {
 public:
  bool empty() const { return elements_.empty(); }
  std::size_t size() const { return elements_.size(); }
  std::size_t bytes() const { return bytes_; }

  // For elements of about this size.
  void reserve(std::size_t elements, std::size_t each) {
    elements_.reserve(elements);
    sizes_.reserve(elements);
    if (each <= kMostCopied) memory_.small.reserve(elements * each);
  }

  // Leaves a small value its memory, so that the caller can use it again.
  void add(Payload& value, Ticket::Element&& element) {
    const std::size_t size = value.size();
    if (size <= kMostCopied) {
      memory_.small.append(value.view());
    } else {
      memory_.large.push_back(value.take());
    }
    bytes_ += size;
    sizes_.push_back(size);
    elements_.push_back(std::move(element));
  }

  // Must not be empty.
  RemoteElement close(std::shared_ptr<SlotOwner> owner) && {
    Ticket ticket(std::move(owner), std::move(elements_), bytes_);
    if (sizes_.size() == 1) {
      return {std::move(ticket), std::move(memory_.large.empty() ? memory_.small : memory_.large.front()), nullptr,
              nullptr};
    }
    auto all = std::make_shared<const Memory>(std::move(memory_));
    std::vector<std::string_view> values;
    values.reserve(sizes_.size());
    const char* small = all->small.data();
    auto large = all->large.begin();
    for (const std::size_t size : sizes_)
      values.emplace_back(size <= kMostCopied ? std::exchange(small, small + size) : large++->data(), size);
    return {std::move(ticket), {}, std::make_shared<Cell>(outcome_of(std::move(values), std::move(all))), nullptr};
  }

 private:
  static constexpr std::size_t kMostCopied = 2048;
  struct Memory {
    std::string small;  // one after the other
    std::vector<std::string> large;
  };

  Memory memory_;
  std::size_t bytes_ = 0;
  std::vector<std::size_t> sizes_;
  std::vector<Ticket::Element> elements_;
};

}  // namespace penstock::detail
