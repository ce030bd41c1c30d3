// Carries the scheduler's orders about own processes from a worker process to its supervisor. The worker has a session
// with the scheduler anyway, so the supervisor needs none. Each message is a serialised ProcessOrders after its length
// in four bytes, and replaces all earlier ones.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "penstock/detail/mutex.hpp"

namespace penstock::worker {

// The supervisor's end, for one child. It never blocks, and is not thread-safe.
class OrderReceiver {
 public:
  OrderReceiver() = default;
  ~OrderReceiver();
  OrderReceiver(const OrderReceiver&) = delete;
  OrderReceiver& operator=(const OrderReceiver&) = delete;

  // Creates the channel. Returns the descriptor that the child must inherit, or -1 if there is none left.
  int open();
  // Call it when the child has been started.
  void close_end_of_child();

  // Returns a descriptor for poll(), or -1 if nothing can arrive.
  int fd() const { return fd_; }
  // Returns the newest message that has arrived completely since the last call.
  std::optional<std::string> take();

 private:
  int fd_ = -1;
  int child_fd_ = -1;
  std::string arrived_;
};

// The worker's end. It never blocks, and is thread-safe.
class OrderSender {
 public:
  // Takes the inherited descriptor. Returns null if there is none, for example because a wrapper has closed it.
  static std::shared_ptr<OrderSender> open(int fd);

  explicit OrderSender(int fd) : fd_(fd) {}
  ~OrderSender();
  OrderSender(const OrderSender&) = delete;
  OrderSender& operator=(const OrderSender&) = delete;

  void send(std::string orders);
  // Sends the bytes for which the channel had no room. Call it now and then.
  void flush();

 private:
  const int fd_;
  detail::Mutex mutex_;
  std::string unsent_ PENSTOCK_GUARDED_BY(mutex_);  // the rest of a message that has begun
  std::optional<std::string> next_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::worker
