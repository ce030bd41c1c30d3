// Lets any thread read the states of a keyed node while the node runs, for states_of() (key_states.hpp).
// keyed_accumulate(), keyed_process() and look_up() keep their states in a container, the *table*. A reader must not
// see it in the middle of a change, but a node that nobody reads should not pay for a lock.
#pragma once

#include <atomic>
#include <typeinfo>

namespace penstock::detail {

class TableLoad;

// A base class of a node whose states other threads may read. It only points to the table, so that only a program that
// reads it compiles the code for that.
//
// A node without readers takes no lock. It only notes which thread is changing the table. The first reader creates the
// lock, and waits for the end of that change. A thread that has the lock may take it again.
class StateAccess {
 public:
  // A guard that keeps readers away. The node has one while it changes its table, but not while it emits.
  class Change {
   public:
    [[gnu::always_inline]] explicit Change(StateAccess& access)
        : access_(access), outer_(access.unlocked_.load(std::memory_order_relaxed)) {
      access.unlocked_.store(this_thread(), std::memory_order_relaxed);
      std::atomic_signal_fence(std::memory_order_seq_cst);  // share() makes it a fence between threads.
      is_locked_ = access.lock_.load(std::memory_order_relaxed) != nullptr;
      if (is_locked_) [[unlikely]]
        access.lock_for_change(outer_);
    }
    [[gnu::always_inline]] ~Change() {
      if (is_locked_) [[unlikely]]
        access_.unlock();
      access_.unlocked_.store(outer_, std::memory_order_release);
    }
    Change(const Change&) = delete;
    Change& operator=(const Change&) = delete;

   private:
    StateAccess& access_;
    const void* const outer_;
    bool is_locked_ = false;
  };

  // `type` is that of the pointer to the table. Only look_up() passes `load`, which knows whether its table is
  // complete.
  StateAccess(void* table, const std::type_info& type, TableLoad* load = nullptr)
      : table_(table), type_(type), load_(load) {}
  StateAccess(const StateAccess&) = delete;
  StateAccess& operator=(const StateAccess&) = delete;

  // ---- for readers, on any thread ----
  // Returns null if the table has another type.
  template <class Table>
  const Table* table_as() const {
    return type_ == typeid(Table*) ? static_cast<const Table*>(table_) : nullptr;
  }
  // Returns null unless the node is a look_up().
  TableLoad* table_load() const { return load_; }
  // Creates the lock. Call it before the first lock().
  void share();
  // Waits until the node does not change its table. If the functions of two nodes read each other's states, it throws
  // Error after a timeout instead of a deadlock.
  void lock();
  void unlock();

 protected:
  ~StateAccess();

 private:
  struct Lock;

  [[gnu::always_inline]] static const void* this_thread() { return __builtin_thread_pointer(); }
  void lock_for_change(const void* outer);

  // This identifies the thread that changes the table without the lock.
  std::atomic<const void*> unlocked_{nullptr};
  std::atomic<Lock*> lock_{nullptr};  // The object owns the lock.
  const void* const table_;
  const std::type_info& type_;
  TableLoad* const load_;
};

}  // namespace penstock::detail
