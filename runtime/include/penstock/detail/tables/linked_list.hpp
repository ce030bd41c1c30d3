// An intrusive list: the links are members of the values, and the list does not own them. It gives an order to values
// that live in another container. For example, a node can keep the rows of its hash table in the order of their last
// use, and find the oldest one without a search.
#pragma once

namespace penstock::detail {

// The base class of a value that can be in one LinkedList.
struct ListLinks {
  ListLinks* previous = nullptr;
  ListLinks* next = nullptr;
};

// The operations on the links, which all types of values share. The object points to both ends of the list, and no
// value points back to it. So a copy can take the values over, if the original is not used again.
class LinkedListBase {
 public:
  bool empty() const { return first_ == nullptr; }

  void push_back(ListLinks& value) {
    value.previous = last_;
    value.next = nullptr;
    (last_ != nullptr ? last_->next : first_) = &value;
    last_ = &value;
  }
  void erase(ListLinks& value) {
    (value.previous != nullptr ? value.previous->next : first_) = value.next;
    (value.next != nullptr ? value.next->previous : last_) = value.previous;
  }
  void move_to_back(ListLinks& value) {
    if (&value == last_) return;
    erase(value);
    push_back(value);
  }
  // Sorts the list. Equal values keep their order.
  void sort(bool (*is_before)(const ListLinks&, const ListLinks&));

 protected:
  ListLinks* first_ = nullptr;
  ListLinks* last_ = nullptr;
};

// A doubly linked list of values that derive from ListLinks. It allocates nothing. A value must not move while it is in
// the list, and its owner must erase it before destroying it. The functions return null if there is no such value.
template <class V>
class LinkedList : public LinkedListBase {
 public:
  V* first() const { return static_cast<V*>(first_); }
  V* last() const { return static_cast<V*>(last_); }
  static V* after(const V* value) { return static_cast<V*>(value->next); }
  static V* before(const V* value) { return static_cast<V*>(value->previous); }
};

}  // namespace penstock::detail
