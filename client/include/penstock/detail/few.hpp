// A vector that is usually empty and then takes the space of one pointer.
#pragma once

#include <cstddef>
#include <utility>
#include <vector>

#include "penstock/detail/owned.hpp"

namespace penstock::detail {

template <class T>
class Few {
 public:
  Few() = default;
  Few(const Few& other) : items_(other.items_ ? new std::vector<T>(*other.items_) : nullptr) {}
  Few(Few&&) noexcept = default;
  Few& operator=(Few other) noexcept {
    items_ = std::move(other.items_);
    return *this;
  }

  bool empty() const { return !items_; }
  std::size_t size() const { return items_ ? items_->size() : 0; }
  void push_back(T item) {
    if (!items_) items_.reset(new std::vector<T>);
    items_->push_back(std::move(item));
  }
  T& operator[](std::size_t i) { return (*items_)[i]; }
  const T& operator[](std::size_t i) const { return (*items_)[i]; }
  T* begin() { return items_ ? items_->data() : nullptr; }
  T* end() { return begin() + size(); }
  const T* begin() const { return items_ ? items_->data() : nullptr; }
  const T* end() const { return begin() + size(); }

 private:
  Owned<std::vector<T>> items_;  // null if empty
};

}  // namespace penstock::detail
