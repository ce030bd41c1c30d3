// The tasks that return nothing, and the plain callbacks of futures. They exist only for their *effects*, so the end of
// their client or task waits for them.
#pragma once

#include <cstddef>
#include <exception>
#include <string>
#include <vector>

#include "client/ending/end_wait.hpp"
#include "penstock/detail/cell.hpp"
#include "penstock/detail/mutex.hpp"

namespace penstock::client {

// Thread-safe.
class Effects {
 public:
  struct Unread {
    std::exception_ptr first;  // null if there is none
    std::size_t count = 0;

    // Returns a clause for messages, or an empty text.
    std::string text() const;
  };

  void add(const detail::CellPtr& cell, bool is_callback);
  // Waits for all of them, also for those that are added meanwhile. Returns why `patience` has ended the wait, or an empty
  // text. In a task, it throws as Cell::wait() does.
  std::string wait(EndWait* patience = nullptr);
  // Returns the errors that nothing has read, and counts them as read.
  Unread take_unread();

 private:
  struct Effect {
    detail::CellPtr cell;
    bool is_callback;
  };
  std::vector<Effect> tidy() PENSTOCK_REQUIRES(mutex_);
  detail::CellPtr unfinished(std::size_t& index, std::size_t& tidied);

  detail::Mutex mutex_;
  std::vector<Effect> effects_ PENSTOCK_GUARDED_BY(mutex_);  // in the order of add()
  std::size_t tidied_ PENSTOCK_GUARDED_BY(mutex_) = 0;       // times
  std::size_t forgotten_ PENSTOCK_GUARDED_BY(mutex_) = 0;    // unread errors that tidy() has dropped
};

// Reports work that has not happened. It fails the task on this thread if there is one, and otherwise the program.
void report_lost_work(const std::string& why);

}  // namespace penstock::client
