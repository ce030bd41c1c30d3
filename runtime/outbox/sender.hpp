// Calls the destination of an outbox on a thread, and decides when to call it again after an outage.
#pragma once

#include <exception>
#include <functional>
#include <memory>
#include <string>

#include "penstock/blocking_threads.hpp"
#include "penstock/detail/outbox/outbox.hpp"
#include "penstock/reconnect.hpp"
#include "runtime/state/state_work.hpp"

namespace penstock::detail {

// Use it on the node's loop.
class Sender {
 public:
  // Gets null after a success.
  using Then = std::function<void(const std::exception_ptr&)>;

  // Throws Error if another node has the destination.
  Sender(NodeBase& node, std::shared_ptr<Destination> to, ReconnectOptions reconnect);
  ~Sender();
  Sender(const Sender&) = delete;
  Sender& operator=(const Sender&) = delete;

  // Tells the destination about the other copies of the program. Call it before the first call.
  void join(const NodeForm& form, const std::string& id);
  // Whether no call runs and no pause lasts. After a signal, it cancels a call that takes long.
  bool is_ready();
  bool is_busy() const { return is_busy_; }
  // Whether commit() may be called without recover().
  bool has_recovered() const { return has_recovered_; }

  void recover(std::string id, std::function<void(const std::string& marker)> use, Then then);
  void commit(std::shared_ptr<const OutboxRows> rows, const std::shared_ptr<Shipment>& shipment, Then then);
  void pause(Duration time);
  // The next call must be recover().
  void reset() { has_recovered_ = false; }

 private:
  void call(Loop::Callback work, Then then);
  void note_outage(const std::exception_ptr& error);
  void note_success();

  NodeBase& node_;
  const std::shared_ptr<Destination> to_;
  const ReconnectOptions reconnect_;
  Backoff backoff_;
  bool is_busy_ = false;
  bool has_recovered_ = false;
  bool is_in_outage_ = false;
  TimePoint paused_until_ = TimePoint::min();
  TimePoint next_notice_ = TimePoint::min();
  TimePoint patient_since_;  // the start of the call, or the last look before the signal
  BlockingThreads thread_;
};

}  // namespace penstock::detail
