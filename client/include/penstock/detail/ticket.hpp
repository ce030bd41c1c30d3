// Each element of a distributed stream takes a slot in the in-flight limit of its scatter(). The slot must stay taken
// until all branches are done with the element and with everything made of it. A *ticket* is a counted reference to the
// slot, and each RemoteElement carries one. It also keeps the data that stays in the client while the value is on a
// worker, such as the stamp. Consecutive elements that travel as one task, a *run*, share a ticket.
#pragma once

#include <any>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "penstock/detail/cell.hpp"
#include "penstock/detail/graph/stamp.hpp"

namespace penstock::detail {

// The facts that scatter() notes about an element when it enters, for the nodes after it.
struct Origin {
  std::uint64_t key = 0;                         // a hash of the key given to scatter_by(); 0 without one
  std::shared_ptr<const std::any> element = {};  // only if a dead-letter stream after gather() needs it
  // The last watermark before the element. Because it travels here, a watermark need not end a run.
  EventNanos watermark = kUntimed;
};

class BlockResults;
class BlockValues;

// The interface through which tickets give their slots back, and report the costs of their tasks. Thread-safe.
class SlotOwner {
 public:
  virtual ~SlotOwner() = default;
  // Frees the slots of so many elements, which have entered with these bytes. Nothing refers to them any more.
  virtual void free_slots(std::size_t elements, std::size_t bytes) = 0;
  // Follows free_slots() when all elements that have entered together are free.
  virtual void leave() = 0;
  // Reports the run time and the size of the result, for each of the elements.
  virtual void observe(Duration run, std::size_t result_bytes, std::size_t elements) = 0;
  // Returns null unless the slots belong to the results that a worker has made of a block of a file.
  virtual BlockResults* block_results() { return nullptr; }
  // Returns null unless the slots belong to the values of a block that wait in a gather().
  virtual BlockValues* block_values() { return nullptr; }
};

// Refers to the slot of one element, or to those of a run. Everything that was made of an element has a copy. The last
// one that refers to an element releases its stamp and then frees its slot, whatever happens to the rest of its run.
//
// An empty ticket belongs to one element without a slot. Different threads may use different copies.
class Ticket {
 public:
  struct Element {
    Stamp stamp;
    Origin origin = {};
    std::uint32_t bytes = 0;  // the size that counts in the in-flight limit
    // So many tickets refer to the element.
    std::uint32_t holders = 1;
  };

  Ticket() = default;
  Ticket(std::shared_ptr<SlotOwner> owner, std::vector<Element> elements);
  Ticket(const Ticket& other);
  Ticket(Ticket&& other) noexcept
      : slots_(std::exchange(other.slots_, nullptr)), first_(other.first_), size_(std::exchange(other.size_, 1)) {}
  Ticket& operator=(Ticket other) noexcept {
    std::swap(slots_, other.slots_);
    std::swap(first_, other.first_);
    std::swap(size_, other.size_);
    return *this;
  }
  ~Ticket() {
    if (slots_ != nullptr) release();
  }

  std::size_t size() const { return size_; }  // the number of elements
  // Moves the first elements into a ticket of their own.
  Ticket take(std::size_t elements);

  const Stamp& stamp(std::size_t index = 0) const { return element(index).stamp; }
  bool has_token() const;
  const Origin& origin(std::size_t index = 0) const { return element(index).origin; }

  // Returns null unless the ticket stands for the results that a worker has made of a block of a file.
  BlockResults* block_results() const;
  BlockValues* block_values() const;
  // Returns the number of elements for reports. Unlike size(), it counts each of the block_values() that are left.
  std::size_t rows() const;

  // Tells the owner how long the task ran and how large its result is, so that it can adapt its limit. If the task has
  // failed with an outage, an error that is not the element's fault, it also marks the token as not done. That must
  // happen here, because a node may drop the failed element before it reaches gather().
  void observe(const Outcome& outcome) const;

  // Notes that the error was reported to this destination. A failed element takes all branches, so this returns false
  // if another branch has reported it there.
  bool note_report(const std::exception_ptr& error, absl::FunctionRef<std::string()> destination) const;

  // Calls `notice` when no ticket refers to any element that has entered together with these. An empty ticket never
  // calls it.
  void when_unused(absl::AnyInvocable<void()> notice) const;

 private:
  struct Slots;
  const Element& element(std::size_t index) const;
  void release();

  Slots* slots_ = nullptr;  // owned by its elements
  std::uint32_t first_ = 0;
  std::uint32_t size_ = 1;
};

}  // namespace penstock::detail
