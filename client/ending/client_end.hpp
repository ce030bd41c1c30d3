// Lets the end of a client wait for its effects, and fail the program if they have not happened.
#pragma once

#include <exception>
#include <memory>

namespace penstock::client {

class Driver;

// It finishes the effects when it is destroyed, or when the program exits before that.
class ClientEnd {
 public:
  explicit ClientEnd(const std::shared_ptr<Driver>& driver);
  ClientEnd(const ClientEnd&) = delete;
  ClientEnd& operator=(const ClientEnd&) = delete;
  ~ClientEnd();

 private:
  struct Shared;
  static void finish(Shared& shared);

  const std::shared_ptr<Shared> shared_;  // with the exit, which may run on another thread
  const std::shared_ptr<void> at_exit_;
  const int exceptions_ = std::uncaught_exceptions();
};

}  // namespace penstock::client
