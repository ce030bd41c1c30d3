// Keeps a client or a worker connected to its scheduler: connects, sends heartbeats, notices silence and reconnects.
#pragma once

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <memory>
#include <random>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "penstock/detail/mutex.hpp"
#include "proto/access/certificate.hpp"
#include "proto/limits.hpp"
#include "proto/link/access_watch.hpp"
#include "proto/link/callback_thread.hpp"
#include "proto/link/channel.hpp"
#include "proto/link/connection.hpp"
#include "proto/link/dialler.hpp"
#include "proto/link/in_process_channel.hpp"

namespace penstock::proto_link {

struct LinkOptions {
  std::string address;                                       // host:port
  std::shared_ptr<proto_channel::InProcessChannel> channel;  // used instead of the address; may be null
  proto_access::Credentials credentials;
  spdlog::logger* log;
  const char* method;   // the path of the call
  std::string refused;  // begins the text of a refusal
  Policy policy = {};
};

// Interprets the end of a call.
inline Ended ended_of(const grpc::Status& status, const LinkOptions& options, double random) {
  if (status.error_code() == grpc::StatusCode::UNIMPLEMENTED) {
    return {
        Ending::kRefused,
        "the server at " + options.address +
            " is not a Penstock scheduler: check host and port; clients and workers connect to port 8786 by default",
        random};
  }
  if (status.ok()) return {Ending::kLost, "the scheduler closed the connection", random};
  const std::string why = options.credentials.explain(status);
  if (status.error_code() == grpc::StatusCode::ALREADY_EXISTS) return {Ending::kNameTaken, why, random};
  if (proto_channel::is_final(status.error_code())) return {Ending::kRefused, options.refused + why, random};
  return {Ending::kLost, why, random};
}

// One thread does everything that has to do with time. Thread-safe.
template <class Up, class Down>
class Link final : private Connection<Up, Down>::Owner {
 public:
  using Connection = proto_link::Connection<Up, Down>;
  using Outgoing = proto_frame::Frame<Up>;
  using Inbox = proto_frame::Frame<Down>;

  class Owner {
   public:
    virtual ~Owner() = default;

    // ---- on the threads of the poller ----

    // A session begins. The owner can send one message over this connection, and the next one after written().
    virtual void up(const std::shared_ptr<Connection>& connection, const v1::Welcome& welcome) = 0;
    virtual void received(Inbox& inbox) = 0;
    virtual void written() = 0;

    // ---- on the link's thread ----

    // The first call. If it returns a text, there will be no connection, for this reason.
    virtual std::string begin() { return ""; }
    virtual void hello(Outgoing& message) = 0;  // fills in the first message of a connection
    // Called after hello(). Returns threads that this process has anyway, or null.
    virtual std::shared_ptr<Poller> poller() = 0;
    virtual void beat() = 0;                  // a heartbeat is due: send something, unless a message is being written
    virtual void down() = 0;                  // the session has ended
    virtual void lost(const Lost& lost) = 0;  // there will be another connection
    virtual void over(const Over& over) = 0;  // the last call: the link does not reconnect
    // Does what is due, and returns when it must be called again. See wake().
    virtual TimePoint tick(TimePoint now) = 0;
  };

  // The owner must exist until the link is destroyed.
  Link(LinkOptions options, Owner& owner)
      : options_(std::move(options)),
        owner_(owner),
        dialler_(options_.policy),
        watch_(options_.credentials, options_.address, *options_.log) {}
  ~Link() { stop(); }
  Link(const Link&) = delete;
  Link& operator=(const Link&) = delete;

  void start() {
    const detail::MutexLock lock(join_mutex_);
    thread_ = std::thread([this] { run(); });
  }
  // Does not reconnect after the end of this connection.
  void leave() { post(Leave{}); }
  // Ends the connection, and does not reconnect.
  void request_stop() { post(Stop{}); }
  // The same, and waits until over() has returned, except on the link's own thread.
  void stop() {
    request_stop();
    if (thread_id_.load() == std::this_thread::get_id()) return;
    const detail::MutexLock lock(join_mutex_);
    if (thread_.joinable()) thread_.join();
  }
  // Ends the connection. Starts another one, unless `for_good`.
  void hang_up(std::string why, bool for_good = false) { post(HangUp{std::move(why), for_good}); }
  // Calls the owner's tick() at this time, or earlier.
  void wake(TimePoint at) {
    if (at.time_since_epoch().count() >= sleeps_until_.load()) return;
    const detail::MutexLock lock(mutex_);
    woken_ = true;
    changed_.notify_one();
  }

 private:
  void run() {
    thread_id_ = std::this_thread::get_id();
    const CallbackThread scope;
    if (std::string why = owner_.begin(); !why.empty()) return owner_.over({Ending::kRefused, std::move(why)});
    handle(Start{});
    while (!over_) {
      sleeps_until_ = TimePoint::max().time_since_epoch().count();
      TimePoint next = owner_.tick(Connection::Clock::now());
      if (const auto deadline = dialler_.next_deadline()) next = std::min(next, *deadline);
      if (is_up_) next = std::min(next, watch_.next_look());
      std::vector<Event> events;
      {
        detail::UniqueLock lock(mutex_);
        sleeps_until_ = next.time_since_epoch().count();
        changed_.wait_until(lock.native(), next,
                            [this]() PENSTOCK_REQUIRES(mutex_) { return woken_ || !events_.empty(); });
        woken_ = false;
        events.swap(events_);
      }
      if (connection_) handle(Heard{connection_->heard()});
      for (const Event& event : events) handle(event);
      handle(Tick{});
      if (is_up_ && Connection::Clock::now() >= watch_.next_look()) look_at_access();
    }
  }

  // A renewed certificate needs no new connection, so running tasks and stored values are not lost.
  void look_at_access() {
    const absl::Status status = watch_.look(Connection::Clock::now(), connection_->server_chain());
    if (!status.ok()) return handle(HangUp{std::string(status.message())});
    connection_->note_renewal(options_.credentials.access()->holder.expires);
  }

  bool is_in_date() const {
    return proto_access::check_dates(options_.credentials.access()->holder, proto_access::wall_now(), "").ok();
  }

  // Trying again does not help at the start. Later it does, because somebody can replace the file or correct a clock.
  Ended distrusted(const std::string& why, double random) {
    if (!was_up_ || !options_.credentials.is_renewable()) {
      return {Ending::kRefused, std::string(proto_channel::kCannotJoin) + options_.address + ": " + why, random};
    }
    const auto now = Connection::Clock::now();
    if (now >= next_distrust_warning_) {
      options_.log->warn("{}{}: {}. Trying again", proto_channel::kCannotJoin, options_.address, why);
      next_distrust_warning_ = now + std::chrono::minutes(1);
    }
    return {Ending::kLost, why, random};
  }

  void handle(const Event& event) {
    if (std::holds_alternative<Ended>(event)) {
      if (is_up_.exchange(false)) owner_.down();
      connection_.reset();
      watch_.end_session();
    }
    std::vector<Action> actions;
    dialler_.handle(event, Connection::Clock::now(), actions);
    for (const Action& action : actions) {
      std::visit([this](const auto& specific) { carry_out(specific); }, action);
    }
  }

  void carry_out(const Dial&) {
    // If the file is only missing or damaged, the last certificate still works.
    if (const absl::Status file = options_.credentials.refresh(); !file.ok() && !is_in_date()) {
      return post(distrusted(std::string(file.message()), 1));
    }
    const std::string key = watch_.begin_session();
    // Before hello(), which needs the address that has answered.
    const auto remote = options_.channel ? nullptr : options_.credentials.connect(options_.address);
    Outgoing hello;
    owner_.hello(hello);
    std::shared_ptr<Poller> poller = owner_.poller();
    if (!poller) {
      poller = std::make_shared<Poller>();
      poller->start();
    }
    const auto start = [&](std::shared_ptr<grpc::Channel> channel) {
      connection_ = Connection::create(std::move(channel), poller, *this);
      connection_->start(
          options_.method,
          options_.channel ? proto_access::Credentials(options_.credentials.token()) : options_.credentials, hello,
          key);
    };
    if (remote) return start(remote);
    if (!options_.channel->start_call(start)) {
      post(Ended{Ending::kRefused,
                 "the local cluster has stopped: keep the result of Client::local() while you use the cluster", 0});
    }
  }
  void carry_out(const Close&) {
    if (connection_) connection_->cancel();
  }
  void carry_out(const Beat&) { owner_.beat(); }
  void carry_out(const Lost& action) { owner_.lost(action); }
  void carry_out(const Over& action) {
    over_ = true;
    owner_.over(action);
  }

  void post(Event event) {
    const detail::MutexLock lock(mutex_);
    events_.push_back(std::move(event));
    changed_.notify_one();
  }

  // ---- on the threads of the poller

  void up(const std::shared_ptr<Connection>& connection, const v1::Welcome& welcome) override {
    if (welcome.protocol() < proto_limits::kProtocolVersion) {
      return hang_up("the scheduler speaks protocol " + std::to_string(welcome.protocol()) +
                         ", but this process needs at least " + std::to_string(proto_limits::kProtocolVersion) +
                         ". Upgrade penstock-scheduler",
                     true);
    }
    was_up_ = true;
    is_up_ = true;
    next_distrust_warning_ = {};
    owner_.up(connection, welcome);
    post(Welcomed{std::chrono::milliseconds(std::max(welcome.heartbeat_ms(), 1U)),
                  std::chrono::milliseconds(std::max(welcome.silence_ms(), 1U))});
  }
  void received(Inbox& inbox) override {
    if (inbox.batch.has_revoked()) {
      const auto& names = inbox.batch.revoked().names();
      options_.credentials.set_revoked({names.begin(), names.end()});
    }
    if (is_up_) owner_.received(inbox);
  }
  void written() override { owner_.written(); }
  void ended(const grpc::Status& status) override {
    const double random = std::uniform_real_distribution<>(0, 1)(random_);
    const std::string distrust = options_.credentials.distrust_in(status);
    post(distrust.empty() ? ended_of(status, options_, random) : distrusted(distrust, random));
  }

  const LinkOptions options_;
  Owner& owner_;
  Dialler dialler_;                         // of the thread
  AccessWatch watch_;                       // of the thread
  std::shared_ptr<Connection> connection_;  // of the thread
  bool over_ = false;                       // of the thread
  std::atomic<bool> is_up_{false};          // the owner knows of the session
  // The thread uses these two only while there is no connection.
  bool was_up_ = false;
  TimePoint next_distrust_warning_{};
  std::minstd_rand random_{std::random_device{}()};
  std::atomic<TimePoint::rep> sleeps_until_{0};
  std::atomic<std::thread::id> thread_id_{};  // for stop(), because a join on another thread changes thread_

  detail::Mutex mutex_;
  std::condition_variable changed_;
  std::vector<Event> events_ PENSTOCK_GUARDED_BY(mutex_);
  bool woken_ PENSTOCK_GUARDED_BY(mutex_) = false;
  detail::Mutex join_mutex_;
  std::thread thread_ PENSTOCK_GUARDED_BY(join_mutex_);
};

}  // namespace penstock::proto_link
