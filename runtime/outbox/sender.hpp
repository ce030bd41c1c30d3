// Makes the calls of an outbox to its destination, such as a database. There are two: commit() writes a batch of rows
// with its marker, and recover() asks for the last marker, which tells which batches have arrived. Both block, so they
// run on the thread of the CommitDriver, and the outbox gets their results on its loop. A call is cancelled if it takes
// too long after a signal, if another copy of the program has taken over, or if the sender is destroyed.
#pragma once

#include <exception>
#include <functional>
#include <memory>
#include <string>

#include "penstock/detail/outbox/outbox.hpp"
#include "penstock/detail/warning_limit.hpp"
#include "runtime/outbox/commit_driver.hpp"
#include "runtime/state/state_context.hpp"

namespace penstock::detail {

// Owns the link between one node and its Destination. One call runs at a time, and each checks first that this copy of
// the program is still in charge. After any commit that was not accepted, the next call must be recover(). Use the
// object on the node's loop.
class Sender {
 public:
  // Runs on the loop after a call, with its error. It gets null after a success.
  using Then = std::function<void(const std::exception_ptr&)>;

  // Throws Error if another node has the destination.
  Sender(NodeBase& node, CommitDriver& driver, std::shared_ptr<Destination> to);
  ~Sender();
  Sender(const Sender&) = delete;
  Sender& operator=(const Sender&) = delete;

  // Tells the destination about the other copies of the program. Call it before the first call.
  void join(const StateContext& context, const std::string& id);
  const std::shared_ptr<HealthProbe>& health_probe() const { return to_->health_probe_; }
  bool stores_markers() const { return to_->stores_markers(); }
  // Whether a call may begin. It also cancels the running call if that takes too long after a signal, or if another
  // copy of the program has taken over.
  bool is_ready();
  // Whether commit() may be called without recover().
  bool has_recovered() const { return has_recovered_; }

  // Asks the destination for its last marker with this id, and calls use(marker) on the loop. `then` gets the error of
  // either.
  void recover(std::string id, std::function<void(const std::string& marker)> use, Then then);
  // Sends the rows. The destination notes in `shipment` which of them it refuses or postpones.
  void commit(std::shared_ptr<const OutboxRows> rows, const std::shared_ptr<Shipment>& shipment, Then then);
  // Warns if the destination refuses all rows for a long time. `are_all` says whether their batch has no other row.
  void note_failed_rows(const Shipment::Refusals& refused, bool are_all);
  // Requires that the next call is recover().
  void reset() { has_recovered_ = false; }

 private:
  void call(Loop::Callback work, Then then);

  NodeBase& node_;
  CommitDriver& driver_;
  const std::shared_ptr<Destination> to_;
  bool has_recovered_ = false;
  std::size_t failed_since_commit_ = 0;
  WarningLimit refusal_warnings_{std::chrono::minutes{1}};
};

}  // namespace penstock::detail
