#include "penstock/detail/tables/linked_list.hpp"

#include <algorithm>
#include <vector>

namespace penstock::detail {

void LinkedListBase::sort(bool (*is_before)(const ListLinks&, const ListLinks&)) {
  std::vector<ListLinks*> values;
  for (ListLinks* value = first_; value != nullptr; value = value->next) values.push_back(value);
  std::ranges::stable_sort(values, [is_before](const ListLinks* a, const ListLinks* b) { return is_before(*a, *b); });
  first_ = last_ = nullptr;
  for (ListLinks* const value : values) push_back(*value);
}

}  // namespace penstock::detail
