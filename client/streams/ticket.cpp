// Counts the references to each element in flight, and frees the element's slot of the in-flight limit when the last
// one is gone. Copies of a ticket may be used on different threads.
#include "penstock/detail/ticket.hpp"

#include <algorithm>
#include <atomic>
#include <map>
#include <span>

#include "client/blocks/block_values.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {

// The shared state of the elements that have entered together. Each element counts the tickets that refer to it, and
// the ticket that releases the last element deletes this object.
struct Ticket::Slots {
  // A function that when_unused() has registered, as an entry of a linked list.
  struct Notice {
    absl::AnyInvocable<void()> call;
    Notice* next;
  };
  // An error that note_report() has seen, with the destination that has got it.
  struct Report {
    std::exception_ptr error;
    std::string destination;

    bool operator==(const Report&) const = default;
  };

  Slots(std::shared_ptr<SlotOwner> of, std::vector<Element> all)
      : owner(std::move(of)), elements(std::move(all)), taken(elements.size()) {}
  ~Slots() {
    for (std::unique_ptr<Notice> each(notices); each; each.reset(each->next)) each->call();
    owner->leave();
  }
  Slots(const Slots&) = delete;
  Slots& operator=(const Slots&) = delete;

  const std::shared_ptr<SlotOwner> owner;
  std::vector<Element> elements;
  std::atomic<std::size_t> taken;         // the elements that a ticket refers to
  std::atomic<Notice*> notices{nullptr};  // an owned list of the calls of when_unused()
  Mutex mutex;
  std::multimap<std::uint32_t, Report> reports PENSTOCK_GUARDED_BY(mutex);  // by the index of the element
};

Ticket::Ticket(std::shared_ptr<SlotOwner> owner, std::vector<Element> elements)
    : slots_(new Slots(std::move(owner), std::move(elements))),
      size_(static_cast<std::uint32_t>(slots_->elements.size())) {}

Ticket::Ticket(const Ticket& other) : slots_(other.slots_), first_(other.first_), size_(other.size_) {
  if (!slots_) return;
  for (Element& element : std::span(slots_->elements).subspan(first_, size_)) {
    std::atomic_ref(element.holders).fetch_add(1, std::memory_order_relaxed);
  }
}

// Frees the slots of the elements to which no other ticket refers. It releases their stamps first, because no token may
// be left when drain() sees the free slots and returns.
void Ticket::release() {
  std::size_t freed = 0;
  std::size_t bytes = 0;
  for (Element& element : std::span(slots_->elements).subspan(first_, size_)) {
    const std::atomic_ref holders(element.holders);
    // Skip an element that another ticket still holds. The only holder needs no atomic subtraction, so the load comes
    // first.
    if (holders.load(std::memory_order_acquire) != 1 && holders.fetch_sub(1, std::memory_order_acq_rel) != 1) continue;
    if (element.stamp.token) element.stamp = {};
    element.origin.element.reset();
    ++freed;
    bytes += element.bytes;
  }
  if (freed == 0) return;
  slots_->owner->free_slots(freed, bytes);
  if (slots_->taken.fetch_sub(freed, std::memory_order_acq_rel) == freed) delete slots_;
}

Ticket Ticket::take(std::size_t elements) {
  if (elements == size_) return std::move(*this);
  Ticket taken;
  taken.slots_ = slots_;
  taken.first_ = first_;
  taken.size_ = static_cast<std::uint32_t>(elements);
  first_ += taken.size_;
  size_ -= taken.size_;
  return taken;
}

const Ticket::Element& Ticket::element(std::size_t index) const {
  static const Element none;
  return slots_ ? slots_->elements[first_ + index] : none;
}

BlockResults* Ticket::block_results() const { return slots_ ? slots_->owner->block_results() : nullptr; }

BlockValues* Ticket::block_values() const { return slots_ ? slots_->owner->block_values() : nullptr; }

std::size_t Ticket::rows() const {
  const BlockValues* const values = block_values();
  return values != nullptr ? values->left() : size_;
}

void Ticket::when_unused(absl::AnyInvocable<void()> notice) const {
  if (!slots_) return;
  auto* const added = new Slots::Notice{std::move(notice), nullptr};
  added->next = slots_->notices.exchange(added);  // nothing reads the list while this ticket exists
}

bool Ticket::note_report(const std::exception_ptr& error, absl::FunctionRef<std::string()> destination) const {
  if (!slots_) return true;
  Slots::Report report{error, destination()};
  const MutexLock lock(slots_->mutex);
  const auto [first, end] = slots_->reports.equal_range(first_);
  if (std::any_of(first, end, [&](const auto& earlier) { return earlier.second == report; })) return false;
  slots_->reports.emplace(first_, std::move(report));
  return true;
}

bool Ticket::has_token() const {
  for (std::size_t i = 0; i < size_; ++i) {
    if (stamp(i).token) return true;
  }
  return false;
}

void Ticket::observe(const Outcome& outcome) const {
  if (!slots_) return;
  std::size_t bytes = outcome.bytes().size();
  // For a run, the owner gets the mean size of a result.
  if (outcome.many) {
    for (const std::string_view value : outcome.many->values) bytes += value.size();
    bytes /= outcome.many->values.size();
  }
  slots_->owner->observe(outcome.run, bytes, size_);
  if (outcome.error && is_outage(outcome.error)) stamp().token.mark_not_done();
}

}  // namespace penstock::detail
