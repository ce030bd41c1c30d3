// Connects a worker's driver with its scheduler, until the worker leaves, is refused, gives up or is cancelled. Also lets
// other processes read the values that are stored here.
//
// Heartbeats come from a thread that never runs users' functions, so they are sent however busy the worker is.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "penstock/detail/mutex.hpp"
#include "proto/link/link.hpp"
#include "proto/profile/recordings.hpp"
#include "proto/warnings.hpp"
#include "worker/driver.hpp"
#include "worker/log.hpp"
#include "worker/set_ups.hpp"
#include "worker/system/black_box.hpp"
#include "worker/system/heap_trimmer.hpp"
#include "worker/system/order_channel.hpp"
#include "worker/system/process_stat.hpp"
#include "worker/values/value_server.hpp"
#include "worker/wire.hpp"

namespace penstock::proto_channel {
class InProcessChannel;
}

namespace penstock::worker {

struct LinkOptions {
  std::string scheduler;                                     // host:port; only for the log if there is a channel
  std::shared_ptr<proto_channel::InProcessChannel> channel;  // can be null
  Identity identity;
  Binder bind = bind_stages;
  std::shared_ptr<BlackBox> black_box = nullptr;  // is told how much shared memory there is; can be null
  proto_link::Policy policy = {};
  proto_access::Credentials credentials = {};
  std::shared_ptr<OrderSender> orders = nullptr;  // as in WorkerParts
  std::string unix_socket = {};                   // as in proto_link::LinkOptions
};

struct LinkEnd {
  enum class Reason {
    kLeft,       // everything that ran was delivered, or is not needed any more
    kRetired,    // the same, because the scheduler told it to leave without a restart
    kStuck,      // the same, but a task did not stop and still has its thread
    kRefused,    // the scheduler does not accept this worker, so reconnecting does not help
    kAbandoned,  // there was no scheduler for the time of Policy::reconnect_timeout
    kCancelled,  // by cancel()
  } reason = Reason::kLeft;
  std::string text;
};

using SchedulerLink = proto_link::Link<v1::WorkerBatch, v1::WorkerInbox>;

class Link final : private SchedulerLink::Owner {
 public:
  Link(LinkOptions options, std::shared_ptr<Driver> driver);
  ~Link() override;  // cancels
  Link(const Link&) = delete;
  Link& operator=(const Link&) = delete;

  void start() { link_.start(); }
  // Begins no further session. Call Driver::leave() next: it ends the session when the running tasks are done.
  void leave() { leave_because(LinkEnd::Reason::kLeft); }
  // Ends soon.
  void cancel();
  // Returns nothing if it has not ended by then.
  std::optional<LinkEnd> wait_until(std::chrono::steady_clock::time_point deadline);

 private:
  using TimePoint = proto_link::TimePoint;
  class Session;

  void up(const std::shared_ptr<SchedulerLink::Session>& transport, const v1::Welcome& welcome) override;
  void resumed() override;
  void received(SchedulerLink::Inbox& inbox) override;
  void cancelled(const std::vector<std::uint64_t>& tasks) override;
  void written() override;
  void hello(SchedulerLink::Outgoing& message) override;
  std::shared_ptr<proto_link::Poller> poller() override;
  void beat() override;
  void down() override;
  void lost(const proto_link::Lost& lost) override;
  void over(const proto_link::Over& over) override;
  TimePoint tick(TimePoint now) override;

  std::shared_ptr<Session> session();
  void serve_values();
  // Removes the requests of clients to free values of other clients.
  void drop_foreign_frees(v1::WorkerInbox& inbox);
  TimePoint end_if_alone(TimePoint now);
  void stuck();
  bool leave_because(LinkEnd::Reason reason);

  const LinkOptions options_;
  const std::shared_ptr<Driver> driver_;
  const std::shared_ptr<SetUps> set_ups_;  // null without a supervisor
  const Binder bind_;                      // its plans run the set-ups first
  std::atomic<bool> cancelled_{false};
  std::atomic<bool> leaving_{false};
  std::atomic<bool> retired_{false};                  // the scheduler has asked for that
  std::atomic<std::uint64_t> reported_libraries_{0};  // their generation
  std::atomic<LinkEnd::Reason> left_because_{LinkEnd::Reason::kLeft};
  proto_service::Warnings warnings_{log(), "stored values"};
  proto_profile::Recordings recordings_;
  HeapTrimmer trimmer_{options_.identity.memory_limit};
  Inbound inbound_;  // reused by each message

  // Of the link's thread:
  std::unique_ptr<ValueServer> value_server_;  // null until it could be started
  UsageMeter& meter_ = UsageMeter::of_process();
  bool said_no_values_ = false;
  bool said_stuck_ = false;
  std::optional<TimePoint> alone_since_;  // since then it has had neither tasks nor a connection, while it leaves
  bool stuck_ = false;                    // and therefore leaves

  detail::Mutex mutex_;
  std::condition_variable ended_;
  std::shared_ptr<Session> session_ PENSTOCK_GUARDED_BY(mutex_);  // the current one
  std::optional<LinkEnd> end_ PENSTOCK_GUARDED_BY(mutex_);
  SchedulerLink link_;  // destroyed first
};

}  // namespace penstock::worker
