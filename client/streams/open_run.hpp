// While the workers are busy, scatter() groups consecutive elements into a *run*, which travels as one task. OpenRun
// stores the encoded elements of the run that is still filling, and then turns them into one RemoteElement. ScatterGate
// owns it, and client/core/gate.hpp decides when it closes.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/run_cells.hpp"
#include "penstock/detail/remote_element.hpp"

namespace penstock::detail {

// Has the value and the stamp of each element, and its Origin, which is the data that its ticket keeps (ticket.hpp).
// Small values are copied into one buffer, which saves an allocation for each, and large ones keep their own. The class
// is not thread-safe.
class OpenRun {
 public:
  // Values up to this size count as small.
  static constexpr std::size_t kMostCopied = 2048;

  bool empty() const { return elements_.empty(); }
  std::size_t size() const { return elements_.size(); }
  std::size_t bytes() const { return bytes_; }

  // Reserves memory for so many elements of about the size `each`.
  void reserve(std::size_t elements, std::size_t each) {
    elements_.reserve(elements);
    if (each <= kMostCopied) memory_.small.reserve(elements * each);
  }

  // The value must not be larger than kMostCopied.
  void add_copy(std::string_view value, Stamp&& stamp, Origin&& origin) {
    memory_.small.append(value);
    count(value.size(), std::move(stamp), std::move(origin));
  }

  void add(Payload&& value, Stamp&& stamp, Origin&& origin) {
    if (value.size() <= kMostCopied) return add_copy(value.view(), std::move(stamp), std::move(origin));
    count(memory_.large.emplace_back(value.take()).size(), std::move(stamp), std::move(origin));
  }

  // Turns the run into one RemoteElement, whose ticket has the slots of all elements. The run must not be empty.
  RemoteElement close(std::shared_ptr<SlotOwner> owner) && {
    if (size() == 1) {
      return {Ticket(std::move(owner), std::move(elements_)),
              std::move(memory_.large.empty() ? memory_.small : memory_.large.front()), nullptr, nullptr};
    }
    // Several values travel in a settled cell, as views of the memory. An element's size tells in which place it is.
    auto all = std::make_shared<const Memory>(std::move(memory_));
    std::vector<std::string_view> values;
    values.reserve(size());
    const char* small = all->small.data();
    auto large = all->large.begin();
    for (const Ticket::Element& each : elements_) {
      values.emplace_back(each.bytes <= kMostCopied ? std::exchange(small, small + each.bytes) : large++->data(),
                          each.bytes);
    }
    return {Ticket(std::move(owner), std::move(elements_)),
            {},
            std::make_shared<Cell>(outcome_of(std::move(values), std::move(all))),
            nullptr};
  }

 private:
  void count(std::size_t size, Stamp&& stamp, Origin&& origin) {
    bytes_ += size;
    Ticket::Element& element = elements_.emplace_back();
    element.stamp = std::move(stamp);
    element.origin = std::move(origin);
    element.bytes = static_cast<std::uint32_t>(size);
  }

  struct Memory {
    std::string small;  // the small values, one after the other
    std::vector<std::string> large;
  };

  Memory memory_;
  std::size_t bytes_ = 0;
  std::vector<Ticket::Element> elements_;
};

}  // namespace penstock::detail
