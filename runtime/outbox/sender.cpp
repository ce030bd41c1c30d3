#include "runtime/outbox/sender.hpp"

#include <chrono>
#include <utility>

#include "penstock/error.hpp"
#include "runtime/graph/shortage.hpp"
#include "runtime/sources/interrupts.hpp"
#include "runtime/state/lease.hpp"

namespace penstock::detail {
namespace {

constexpr Duration kBetweenNotices = std::chrono::minutes{1};

}  // namespace

void Shipment::refuse(std::size_t index, std::size_t rows, std::exception_ptr error) {
  if (index >= rows || !error) throw Error("refuse() needs the index of a row of the transaction, and an error");
  if (!is_fault_of_element(error)) std::rethrow_exception(error);
  refused.try_emplace(index, std::move(error));
}

void Destination::check_in_charge() const {
  if (lease_) lease_->confirm();
}

Sender::Sender(NodeBase& node, std::shared_ptr<Destination> to, ReconnectOptions reconnect)
    : node_(node), to_(std::move(to)), reconnect_(std::move(reconnect)), backoff_(reconnect_) {
  if (to_->is_attached_.exchange(true))
    throw Error(std::string(to_->kind()) + "(): this sink belongs to another stream. Make one for each stream");
}

Sender::~Sender() {
  to_->is_cancelled_ = true;
  { const BlockingThreads joined = std::move(thread_); }
  join({}, "");
  to_->is_attached_ = false;
}

void Sender::join(const NodeForm& form, const std::string& id) {
  to_->lease_ = form.lease;
  to_->shard_ = form.shard;
  to_->id_among_copies_ = form.lease ? id : "";
}

bool Sender::is_ready() {
  const TimePoint now = node_.loop()->now();
  const bool is_interrupted = node_.life()->is_interrupted();
  if (!is_interrupted) patient_since_ = now;
  if (is_busy_ && now - patient_since_ > kPatienceAfterSignal) to_->is_cancelled_ = true;
  const bool is_replaced = to_->lease_ && !to_->lease_->is_held() && !to_->lease_->loss().empty();
  if (is_replaced) to_->is_cancelled_ = true;
  return !is_busy_ && (is_interrupted || is_replaced || now >= paused_until_);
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
         has_recovered_ = !error && shipment->refused.empty();
         if (!error) note_success();
         then(error);
       });
}

void Sender::pause(Duration time) { paused_until_ = node_.loop()->now() + time; }

void Sender::call(Loop::Callback work, Then then) {
  is_busy_ = true;
  to_->is_cancelled_ = false;
  patient_since_ = node_.loop()->now();
  thread_.post(
      node_.context().domain->shared_loop(),
      [to = to_, work = std::move(work)]() mutable {
        to->check_in_charge();
        work();
      },
      [this, life = node_.life(), flight = Flight(node_.graph()),
       then = std::move(then)](const std::exception_ptr& error) {
        WhileAlive(life, [&] {
          is_busy_ = false;
          if (is_outage(error)) note_outage(error);
          then(error);
        })();
      });
}

void Sender::note_outage(const std::exception_ptr& error) {
  pause(backoff_.next());
  const TimePoint now = node_.loop()->now();
  if (node_.life()->is_interrupted() || (std::exchange(is_in_outage_, true) && now < next_notice_)) return;
  next_notice_ = now + kBetweenNotices;
  notice(reconnect_, to_->kind(), "'" + node_.name() + "' waits for the end of an outage: " + text_of_cause(error));
}

void Sender::note_success() {
  backoff_.connected();
  if (std::exchange(is_in_outage_, false)) notice(reconnect_, to_->kind(), "'" + node_.name() + "' writes again");
}

}  // namespace penstock::detail
