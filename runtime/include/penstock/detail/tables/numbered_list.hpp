// An ordered container for values that have numbers, such as the open windows of a node, which are numbered by their
// times. It does the work of a std::map<std::int64_t, V>, but needs almost no code for each type of value, so programs
// compile faster. PanedState is built on it.
#pragma once

#include <cstddef>
#include <cstdint>

#include "penstock/detail/owned.hpp"

namespace penstock::detail {

// The base class of the values of a NumberedList. The list sets both members.
struct NumberedValue {
  virtual ~NumberedValue() = default;

  std::int64_t number = 0;
  NumberedValue* next = nullptr;
};

// The code that the lists of all types share. An ordered index owns the values, and their `next` pointers follow the
// same order, so a walk needs no search.
class NumberedListBase {
 public:
  NumberedListBase();
  ~NumberedListBase();

  std::size_t size() const;
  // Removes a value from the list, and gives it to the caller.
  Owned<NumberedValue> extract(NumberedValue& value);
  void clear();

 protected:
  NumberedValue* lower_bound(std::int64_t number) const;
  NumberedValue& find_or_add(std::int64_t number, NumberedValue* (*make)());

  NumberedValue* first_ = nullptr;

 private:
  struct Index;
  Owned<Index> index_;
};

// Owns values that derive from NumberedValue, each with a different number. Values never move. The functions that
// return pointers return null if there is no such value.
template <class V>
class NumberedList : public NumberedListBase {
 public:
  V* first() const { return static_cast<V*>(first_); }
  // Returns the first value whose number is not below this one.
  V* from(std::int64_t number) const { return static_cast<V*>(lower_bound(number)); }
  V* after(const V* value) const { return static_cast<V*>(value->next); }
  // Returns the value with this number, and adds it if it is missing.
  V& operator[](std::int64_t number) { return static_cast<V&>(find_or_add(number, &make)); }

 private:
  static NumberedValue* make() { return new V(); }
};

}  // namespace penstock::detail
