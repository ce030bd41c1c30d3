// Calls the destination of an outbox on the driver's thread, and gives the results to the outbox on its loop. The file
// also has the functions of Shipment and Destination that a sink calls during such a call.
#include "runtime/outbox/sender.hpp"

#include <utility>

#include "penstock/error.hpp"
#include "penstock/log.hpp"
#include "runtime/graph/errors/shortage.hpp"
#include "runtime/state/health_probe.hpp"
#include "runtime/state/lease.hpp"
#include "runtime/state/state_context.hpp"

namespace penstock::detail {

void Shipment::refuse(std::size_t index, std::size_t rows, std::exception_ptr error) {
  if (index >= rows || !error) throw Error("refuse() needs the index of a row of the transaction, and an error");
  if (!is_fault_of_element(error)) std::rethrow_exception(error);
  refused.try_emplace(index, std::move(error));
}

bool Shipment::postpone(std::size_t index) {
  if (patience != Patience::kNone) postponed.push_back(index);
  return patience != Patience::kNone;
}

void Destination::check_in_charge() const {
  if (lease_) lease_->confirm();
}

Sender::Sender(NodeBase& node, CommitDriver& driver, std::shared_ptr<Destination> to)
    : node_(node), driver_(driver), to_(std::move(to)) {
  if (to_->is_attached_.exchange(true))
    throw Error(std::string(to_->kind()) + "(): this sink belongs to another stream. Make one for each stream");
}

Sender::~Sender() {
  to_->is_cancelled_ = true;
  // This waits for the running call.
  driver_.join();
  // With empty arguments, join() makes the destination forget this node's lease, shard and id, so another node can use
  // it.
  join({}, "");
  to_->is_attached_ = false;
}

void Sender::join(const StateContext& context, const std::string& id) {
  to_->lease_ = context.lease;
  to_->shard_ = context.shard;
  to_->id_among_copies_ = context.lease ? id : "";
}

bool Sender::is_ready() {
  // The *lease* is the right of this copy of the program to write. If another copy has it now, the running call is
  // cancelled. A pause of zero ends the present pause, so that the next call fails at once.
  const bool is_replaced = to_->lease_ && !to_->lease_->is_held() && !to_->lease_->loss().empty();
  if (is_replaced || driver_.is_call_overdue()) to_->is_cancelled_ = true;
  if (is_replaced) driver_.pause({});
  return driver_.may_call();
}

void Sender::recover(std::string id, std::function<void(const std::string&)> use, Then then) {
  const auto marker = std::make_shared<std::string>();
  call([to = to_, id = std::move(id), marker] { *marker = to->recover(id); },
       [this, marker, use = std::move(use), then = std::move(then)](std::exception_ptr error) {
         try {
           if (!error) use(*marker);
         } catch (...) {
           error = std::current_exception();
         }
         has_recovered_ = !error;
         then(error);
       });
}

// An outage is over only when a commit works, because a server may accept connections while it cannot write.
void Sender::commit(std::shared_ptr<const OutboxRows> rows, const std::shared_ptr<Shipment>& shipment, Then then) {
  call([to = to_, rows = std::move(rows), shipment] { rows->send(*to, *shipment); },
       [this, shipment, then = std::move(then)](const std::exception_ptr& error) {
         has_recovered_ = !error && shipment->is_accepted();
         if (has_recovered_) failed_since_commit_ = 0;
         if (!error) driver_.note_success();
         then(error);
       });
}

// Under skip() or with dead letters, a broken destination would otherwise take a whole stream without a message.
void Sender::note_failed_rows(const Shipment::Refusals& refused, bool are_all) {
  // The warning needs this many refused rows without a successful commit in between.
  constexpr std::size_t kSuspiciousRows = 100;
  failed_since_commit_ += refused.size();
  if (!are_all || failed_since_commit_ < kSuspiciousRows || !refusal_warnings_.allows(node_.loop()->now())) return;
  log(LogLevel::kWarning, to_->kind(),
      "the destination of '" + node_.name() + "' has refused all of the last " + std::to_string(failed_since_commit_) +
          " rows, so it may be at fault itself. The last error is: " + text_of_cause(refused.rbegin()->second));
}

void Sender::call(Loop::Callback work, Then then) {
  to_->is_cancelled_ = false;
  driver_.call(
      [to = to_, work = std::move(work)]() mutable {
        to->check_in_charge();
        work();
      },
      [this, flight = Flight(node_.graph()), then = std::move(then)](const std::exception_ptr& error) {
        if (to_->health_probe_) to_->health_probe_->set_in_outage(error && is_outage(error));
        then(error);
      });
}

}  // namespace penstock::detail
