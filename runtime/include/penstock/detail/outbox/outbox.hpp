// Lets transactional() write each element to a *destination*, such as a database, exactly once, also across crashes.
// The node keeps its rows in an *outbox* until a snapshot has them. Then it commits them together with a *marker*, a
// text by which a restart recognizes the transactions that have arrived. runtime/outbox/README.md explains why.
//
// This header has the interfaces between the node, which is a template, and the outbox, which is compiled only once.
#pragma once

#include <any>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "penstock/detail/graph/node.hpp"
#include "penstock/shard.hpp"

namespace penstock {
struct OutboxOptions;
}

namespace penstock::detail {

class Lease;
class HealthProbe;

// The untyped base of TransactionalSink, which documents its functions. A destination belongs to one node at a time,
// and its blocking calls run one after the other on a thread of that node.
class Destination {
 public:
  explicit Destination(const char* kind) : kind_(kind) {}
  virtual ~Destination() = default;
  Destination(const Destination&) = delete;
  Destination& operator=(const Destination&) = delete;

  virtual std::string recover(const std::string& id) = 0;
  const char* kind() const { return kind_; }
  bool is_cancelled() const { return is_cancelled_; }
  // Throws if another copy of the program has taken over, or may have.
  void check_in_charge() const;
  Shard shard() const { return shard_; }
  // Returns the id of the node in its state, also without markers. It is empty unless another copy can take over.
  const std::string& id_among_copies() const { return id_among_copies_; }
  // Lets a standby take over if only this copy cannot reach the server. Call it in the constructor.
  void set_health_probe(std::shared_ptr<HealthProbe> health_probe) { health_probe_ = std::move(health_probe); }
  // If this is false, recover() cannot tell which rows have arrived, so all rows in doubt are sent again.
  virtual bool stores_markers() const { return true; }

 private:
  friend class Sender;
  const char* const kind_;
  std::atomic<bool> is_cancelled_{false};
  std::atomic<bool> is_attached_{false};
  std::shared_ptr<Lease> lease_;
  std::shared_ptr<HealthProbe> health_probe_;
  Shard shard_;
  std::string id_among_copies_;
};

// The input and the answer of one call of commit(). The sink refuses rows that are at fault, and postpones rows that
// need those of another sink first. The transaction counts only if it has done neither, and needs no omitted marker.
struct Shipment {
  using Refusals = std::map<std::size_t, std::exception_ptr>;
  // Whether rows may be postponed. In the first attempt, a sink need not look further than the first such row.
  enum class Patience : std::uint8_t { kFirstAttempt, kFurtherAttempt, kNone };

  bool is_accepted() const { return refused.empty() && postponed.empty() && !needs_marker; }
  // Returns false if the row cannot wait.
  bool postpone(std::size_t index);
  // Marks one of the `rows` rows as failed. If the error is not the fault of the row, it is thrown instead.
  void refuse(std::size_t index, std::size_t rows, std::exception_ptr error);

  std::string marker;
  Refusals refused = {};
  std::vector<std::size_t> postponed = {};
  Patience patience = Patience::kNone;
  bool is_repeated_after_restart = false;  // set with persist() and at_once
  bool has_omitted_marker = false;         // the marker was left out, because the sink is idempotent
  bool needs_marker = false;               // the sink's answer if these rows are not idempotent
};

// The elements of one transaction, without their type.
class OutboxRows {
 public:
  virtual ~OutboxRows() = default;
  virtual std::size_t size() const = 0;
  // Calls commit() of the destination with these rows.
  virtual void send(Destination& to, Shipment& shipment) const = 0;
  // Takes the element out, for its Failure.
  virtual std::any take(std::size_t index) = 0;
  virtual void move_to(OutboxRows& other, absl::FunctionRef<bool(std::size_t)> is_chosen) = 0;
  // Saves or loads the rows.
  virtual void transfer(SavedState& saved, std::size_t slot) = 0;
};

// The queue of a transactional() node. The node forwards its elements, marks and saves to these functions, on its loop.
// runtime/outbox/batch_outbox.hpp has the implementation.
class Outbox {
 public:
  using MakeRows = std::shared_ptr<OutboxRows> (*)();
  static Outbox* make(NodeBase& node, std::shared_ptr<Destination> to, const OutboxOptions& options,
                      MakeRows make_rows);
  virtual ~Outbox() = default;

  // Returns the rows to which the node must add its element, or null if the element has failed.
  virtual OutboxRows* open_rows(Delivery& delivery) = 0;
  // Call it after the element was added. It holds the delivery if the outbox is full.
  virtual void added(Delivery& delivery) = 0;

  // Gives the node a loop, and makes the outbox connect when a source starts.
  virtual void start() = 0;
  // Returns true if the outbox has taken the mark, and passes it on when the rows before it are committed.
  virtual bool keeps(Mark mark, Delivery& delivery) = 0;
  // These two hold the delivery until the rows are committed: at the end of the stream, and before the program exits.
  virtual void end(Delivery& delivery) = 0;
  virtual void before_exit(Delivery& delivery) = 0;
  virtual void saves(SavedState& saved, std::size_t slot) = 0;
  // Releases all waiting emits, marks and tokens, because the node is being destroyed.
  virtual void dismantle() = 0;
  // Returns the number of rows that are not committed.
  virtual std::size_t waiting_rows() const = 0;
  // Says what the outbox is waiting for, if anything.
  virtual NodeBase::Holdup holdup() const = 0;
};

// A base of the node, through which the outboxes of a graph find each other.
class OutboxOwner {
 public:
  virtual Outbox& outbox() const = 0;

 protected:
  ~OutboxOwner() = default;
};

// Throws Error if the destination is null or an option is invalid.
void check_outbox(const Destination* to, const OutboxOptions& options);

}  // namespace penstock::detail
