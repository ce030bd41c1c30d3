#include "worker/link.hpp"

#include <algorithm>
#include <utility>

#include <spdlog/fmt/fmt.h>

#include "penstock/detail/tasks/libraries.hpp"
#include "proto/limits.hpp"
#include "proto/link/channel.hpp"
#include "proto/own_addresses.hpp"
#include "proto/printable.hpp"
#include "worker/log.hpp"
#include "worker/system/stop_signals.hpp"

namespace penstock::worker {
namespace {

using Clock = std::chrono::steady_clock;

// How long the scheduler may take to close the connection of a worker that has left.
constexpr std::chrono::milliseconds kFarewell{300};
constexpr std::chrono::seconds kLastWait{1};  // by then, the scheduler has given its tasks to other workers

proto_link::LinkOptions link_options(const LinkOptions& options) {
  proto_link::LinkOptions link{options.scheduler, options.channel, options.credentials, &log(),
                               proto_channel::kWorkerSession};
  link.policy = options.policy;
  link.unix_socket = options.unix_socket;
  return link;
}

}  // namespace

// The driver's way to the scheduler during one session.
class Link::Session final : public Outbox {
 public:
  Session(Link& link, std::shared_ptr<SchedulerLink::Session> transport)
      : link_(link), driver_(link.driver_), identity_(link.options_.identity), transport_(std::move(transport)) {
    if (link.value_server_) identity_.values_address = link.value_server_->address();
  }

  void pump() override {
    // The lock and the check before take() guarantee that this session sends only what belongs to it.
    const detail::MutexLock lock(mutex_);
    if (has_ended_) return;
    outbound_.clear();
    switch (driver_->take(outbound_, proto_limits::kBatchBytes)) {
      case Take::kBatch:
        // The same signal may have made a task fail before this worker has begun to leave.
        if (!outbound_.done.empty() && has_got_stop_signal()) outbound_.leaving = true;
        wire::encode(outbound_, identity_, transport_->outgoing);
        // A crash can leave the dynamic linker locked, so a mere heartbeat must not ask it.
        if (!outbound_.done.empty()) {
          if (const std::uint64_t now = detail::library_generation(); link_.reported_libraries_.exchange(now) != now)
            wire::encode_build(*transport_->outgoing.batch.mutable_build());
        }
        link_.recordings_.add_to(transport_->outgoing.batch);
        transport_->send(transport_->outgoing);
        break;
      case Take::kNothing:
        break;
      case Take::kFinished:
        transport_->finish();
        hang_up_at_ = Clock::now() + kFarewell;
        link_.link_.wake(Clock::now());
        break;
    }
  }

  void read_until(bool may_sleep, absl::FunctionRef<bool()> is_done) override {
    if (may_sleep) return transport_->poller().stand_in(is_done);
    transport_->poller().take_over(is_done);
  }
  void wake_reader() override { transport_->poller().interrupt(); }
  void stop_reading() override { transport_->poller().hand_back(); }

  void look_at_the_time(TimePoint at) override { link_.link_.wake(at); }

  void remind(Duration after) override {
    hold_ = after;
    const TimePoint at = Clock::now() + after;
    if (flush_at_.load() <= at) return;
    flush_at_ = at;
    link_.link_.wake(at);
  }

  // Does what is due on the link's thread, and returns when to call this again.
  TimePoint tick(TimePoint now) {
    if (hang_up_at_.load() <= now) {
      hang_up_at_ = TimePoint::max();
      link_.link_.hang_up("this worker has left");
    }
    if (flush_at_.load() <= now) {
      flush_at_ = TimePoint::max();  // first, so that remind() is not ignored
      // While outcomes wait again and again, the threads need not wake the link for each of them.
      if (driver_->flush()) flush_at_ = now + hold_.load();
    }
    return std::min(flush_at_.load(), hang_up_at_.load());
  }

  void end() {
    const detail::MutexLock lock(mutex_);
    has_ended_ = true;
  }

 private:
  Link& link_;
  const std::shared_ptr<Driver> driver_;
  Identity identity_;
  const std::shared_ptr<SchedulerLink::Session> transport_;
  std::atomic<TimePoint> flush_at_{TimePoint::max()};
  std::atomic<Duration> hold_{};  // of the last remind()
  std::atomic<TimePoint> hang_up_at_{TimePoint::max()};

  detail::Mutex mutex_;
  Outbound outbound_ PENSTOCK_GUARDED_BY(mutex_);
  bool has_ended_ PENSTOCK_GUARDED_BY(mutex_) = false;
};

Link::Link(LinkOptions options, std::shared_ptr<Driver> driver)
    : options_(std::move(options)),
      driver_(std::move(driver)),
      set_ups_(options_.identity.supervised ? std::make_shared<SetUps>(!options_.identity.tenant.empty()) : nullptr),
      bind_(set_ups_ ? after_set_ups(set_ups_, options_.bind) : options_.bind),
      link_(link_options(options_), *this) {}

Link::~Link() {
  cancel();
  link_.stop();
}

void Link::cancel() {
  cancelled_ = true;
  link_.request_stop();
}

std::optional<LinkEnd> Link::wait_until(Clock::time_point deadline) {
  detail::UniqueLock lock(mutex_);
  ended_.wait_until(lock.native(), deadline, [this]() PENSTOCK_REQUIRES(mutex_) { return end_.has_value(); });
  return end_;
}

// ---- the connection -----------------------------------------------------------------------------

// Tries again with each connection, because the name of the scheduler may not be known before.
void Link::serve_values() {
  if (value_server_ || !driver_->values()->keeps_values()) return;
  const auto host = proto_address::local_address_towards(
      options_.channel ? "" : options_.credentials.reached_address(options_.scheduler));
  if (!host.ok()) return;  // the connection fails too, and says so
  auto server = ValueServer::start(driver_->values(), *host, options_.credentials);
  if (server.ok()) {
    value_server_ = *std::move(server);
  } else if (!std::exchange(said_no_values_, true)) {
    log().warn("cannot serve large results from this worker, so they travel through the scheduler: {}",
               std::string(server.status().message()));
  }
}

void Link::hello(SchedulerLink::Outgoing& message) {
  serve_values();
  reported_libraries_ = detail::library_generation();
  wire::encode_hello(options_.identity, message);
  if (const Abandoned left = driver_->greet(); !left.tasks.empty())
    wire::encode(left, *message.batch.mutable_abandoned());
}

std::shared_ptr<proto_link::Poller> Link::poller() {
  if (value_server_) return value_server_->poller();
  return options_.channel ? nullptr : proto_link::Poller::shared();  // an in-process channel has no socket
}

void Link::up(const std::shared_ptr<SchedulerLink::Session>& transport, const v1::Welcome& /*welcome*/) {
  log().info("connected to the scheduler at {} as {} with {} thread{}",
             options_.credentials.reached_address(options_.scheduler), options_.identity.name,
             options_.identity.threads, options_.identity.threads == 1 ? "" : "s");
  if (options_.black_box) options_.black_box->note_connected();
  const auto session = std::make_shared<Session>(*this, transport);
  {
    const detail::MutexLock lock(mutex_);
    session_ = session;
  }
  driver_->connected(session);
  session->pump();
}

void Link::resumed() {
  log().info("reconnected to the scheduler at {}, and {} goes on with its tasks",
             options_.credentials.reached_address(options_.scheduler), options_.identity.name);
}

std::shared_ptr<Link::Session> Link::session() {
  const detail::MutexLock lock(mutex_);
  return session_;
}

void Link::drop_foreign_frees(v1::WorkerInbox& inbox) {
  if (inbox.free().empty()) return;
  auto& names = *inbox.mutable_free();
  const auto foreign = std::remove_if(names.begin(), names.end(), [this](const v1::ValueName& name) {
    return name.client() != 0 &&
           driver_->values()->belongs_to_another({TaskId{name.task()}, name.attempt()}, ClientId{name.client()});
  });
  if (foreign == names.end()) return;
  warnings_.warn("refused to free a value, because it belongs to another client", Clock::now());
  names.erase(foreign, names.end());
}

void Link::received(SchedulerLink::Inbox& inbox) {
  drop_foreign_frees(inbox.batch);
  for (const v1::ProfileOrder& order : inbox.batch.profiles()) {
    recordings_.start(order.id(), std::chrono::milliseconds(order.duration_ms()),
                      {.worker = driver_.get(),
                       .plans = {order.plans().begin(), order.plans().end()},
                       .has_other_threads = options_.channel == nullptr});  // otherwise they are the program's
  }
  if (set_ups_ && inbox.batch.has_tenant()) set_ups_->define(inbox.batch.tenant().set_ups(), options_.bind);
  for (const v1::RepeatedCall& call : inbox.batch.calls()) {
    if (set_ups_) set_ups_->repeat(call.number(), call.call(), options_.bind);
  }
  if (options_.orders && inbox.batch.has_processes())
    options_.orders->send(inbox.batch.processes().SerializeAsString());
  wire::decode(inbox, bind_, inbound_);
  driver_->arrived(inbound_);
  if (inbox.batch.leave()) link_.hang_up("the scheduler is stopping");
  if (!inbox.batch.retire()) return;
  if (inbox.batch.retire_at_once()) {
    leave_because(LinkEnd::Reason::kRetired);
    left_because_ = LinkEnd::Reason::kRetired;
    return link_.request_stop();
  }
  retired_ = true;
  link_.wake(Clock::now());
}

void Link::cancelled(const std::vector<std::uint64_t>& tasks) {
  for (const std::uint64_t task : tasks) inbound_.cancels.push_back(TaskId{task});
  inbound_.are_copies = true;
  driver_->arrived(inbound_);
}

void Link::written() {
  session()->pump();
  trimmer_.check();
}

void Link::beat() {
  if (options_.orders) options_.orders->flush();
  const proto_values::SharedUsage shared = proto_values::shared_usage();
  const std::uint64_t shared_bytes = shared.bytes + shared.idle_bytes;
  std::string output;
  if (options_.black_box) {
    options_.black_box->note_shared(shared_bytes);
    output = options_.black_box->output();
  }
  const UsageMeter::Sample used = meter_.sample(Clock::now());
  driver_->report(Usage{used.resident + shared_bytes, used.cpu, driver_->values()->count()}, std::move(output));
}

void Link::down() {
  std::shared_ptr<Session> session;
  {
    const detail::MutexLock lock(mutex_);
    session.swap(session_);
  }
  if (session == nullptr) return;  // up() has refused it
  session->end();
  recordings_.cancel();
  driver_->disconnected();
}

void Link::lost(const proto_link::Lost& lost) {
  if (lost.was_up) {
    log().warn("lost the scheduler at {}: {}. Reconnecting until it is back", options_.scheduler, lost.why);
  } else {
    log().warn("cannot connect to the scheduler at {}: {}. Trying again until it answers", options_.scheduler,
               lost.why);
  }
}

void Link::over(const proto_link::Over& over) {
  LinkEnd end;
  switch (over.how) {
    case proto_link::Ending::kRefused:
    case proto_link::Ending::kNameTaken:
      end = {LinkEnd::Reason::kRefused, over.why};
      break;
    case proto_link::Ending::kAbandoned: {
      const double timeout = std::chrono::duration<double>(options_.policy.reconnect_timeout).count();
      end = {LinkEnd::Reason::kAbandoned,
             fmt::format("no scheduler at {} for {} s: {}", options_.scheduler, timeout, over.why)};
      break;
    }
    case proto_link::Ending::kLost:
    case proto_link::Ending::kClosed:
    case proto_link::Ending::kStopped:
      end.reason = cancelled_ ? LinkEnd::Reason::kCancelled : left_because_.load();
  }
  const detail::MutexLock lock(mutex_);
  end_ = std::move(end);
  ended_.notify_all();
}

// ---- time, and the end --------------------------------------------------------------------------

Link::TimePoint Link::tick(TimePoint now) {
  const TimePoint next_check = driver_->check_time(now);
  if (retired_ && leave_because(LinkEnd::Reason::kRetired)) {
    log().info("{} was retired and finishes its running tasks", options_.identity.name);
    driver_->leave();
  }
  if (driver_->has_lost_a_thread()) stuck();
  const TimePoint next = std::min(next_check, end_if_alone(now));
  const std::shared_ptr<Session> session = this->session();
  return session != nullptr ? std::min(next, session->tick(now)) : next;
}

// A worker that leaves and has finished its tasks waits only briefly for its scheduler. Returns when to call this again.
Link::TimePoint Link::end_if_alone(TimePoint now) {
  if (!leaving_ || !driver_->has_left() || !link_.may_be_cut_off()) {
    alone_since_.reset();
    return TimePoint::max();
  }
  const TimePoint end = (alone_since_ = alone_since_.value_or(now)).value() + kLastWait;
  if (now < end) return end;
  alone_since_.reset();
  link_.hang_up("this worker has left");
  return TimePoint::max();
}

// A supervised worker is restarted. Others exit when they cannot run any task.
void Link::stuck() {
  if (!options_.identity.supervised && !driver_->has_lost_all_threads()) {
    if (std::exchange(said_stuck_, true)) return;
    log().warn("the task '{}' did not stop after its timeout. {} has one fewer thread until the task returns",
               proto_text::printable(driver_->last_lost_task()), options_.identity.name);
    return;
  }
  if (std::exchange(stuck_, true)) return;
  if (leave_because(LinkEnd::Reason::kStuck) && !driver_->is_trapped()) {
    log().warn(
        "the task '{}' did not stop after its timeout, its cancellation or the loss of its client. {} exits when its "
        "other tasks are done{}",
        proto_text::printable(driver_->last_lost_task()), options_.identity.name,
        options_.identity.supervised ? " and is then restarted" : "");
  }
  driver_->leave(true);
}

// Returns false if it is leaving already.
bool Link::leave_because(LinkEnd::Reason reason) {
  if (leaving_.exchange(true)) return false;
  left_because_ = reason;
  link_.leave();
  return true;
}

}  // namespace penstock::worker
