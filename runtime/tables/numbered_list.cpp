// Implements the part of NumberedList that all types of values share: a std::map from numbers to values, which also
// links the values in the order of their numbers.
#include "penstock/detail/tables/numbered_list.hpp"

#include <array>
#include <iterator>
#include <map>
#include <utility>

namespace penstock::detail {

// Owns the values, by their numbers.
struct NumberedListBase::Index : std::map<std::int64_t, Owned<NumberedValue>> {
  // Returns the pointer that must lead to this entry: `first`, or the `next` of the value before it.
  NumberedValue*& link_to(iterator entry, NumberedValue*& first) {
    return entry == begin() ? first : std::prev(entry)->second->next;
  }
  NumberedValue*& recent_for(std::int64_t number) { return recent[static_cast<std::uint64_t>(number) % recent.size()]; }

  // These values were found last. They spare most searches if the numbers jump around within a range.
  std::array<NumberedValue*, 256> recent{};
};

NumberedListBase::NumberedListBase() : index_(new Index()) {}
NumberedListBase::~NumberedListBase() { clear(); }

std::size_t NumberedListBase::size() const { return index_->size(); }

Owned<NumberedValue> NumberedListBase::extract(NumberedValue& value) {
  const auto entry = &value == first_ ? index_->begin() : index_->find(value.number);
  index_->link_to(entry, first_) = value.next;
  index_->recent_for(value.number) = nullptr;
  return std::move(index_->extract(entry).mapped());
}

void NumberedListBase::clear() {
  while (first_ != nullptr) extract(*first_);
}

NumberedValue* NumberedListBase::lower_bound(std::int64_t number) const {
  if (NumberedValue* const recent = index_->recent_for(number); recent != nullptr && recent->number == number)
    return recent;
  const auto entry = index_->lower_bound(number);
  return entry == index_->end() ? nullptr : index_->recent_for(entry->first) = entry->second.get();
}

NumberedValue& NumberedListBase::find_or_add(std::int64_t number, NumberedValue* (*make)()) {
  const auto next = index_->lower_bound(number);
  if (next != index_->end() && next->first == number) return *next->second;
  const auto entry = index_->emplace_hint(next, number, Owned<NumberedValue>(make()));
  NumberedValue& value = *entry->second;
  value.number = number;
  value.next = std::exchange(index_->link_to(entry, first_), &value);
  return value;
}

}  // namespace penstock::detail
