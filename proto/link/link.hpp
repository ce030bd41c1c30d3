// Keeps a client or a worker connected to its scheduler: connects, sends heartbeats, notices silence and reconnects.
// Up and Down are the batches of the two directions.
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
#include "penstock/detail/warning_limit.hpp"
#include "proto/access/certificate.hpp"
#include "proto/features.hpp"
#include "proto/limits.hpp"
#include "proto/link/access_watch.hpp"
#include "proto/link/callback_thread.hpp"
#include "proto/link/channel.hpp"
#include "proto/link/connection.hpp"
#include "proto/link/dialler.hpp"
#include "proto/link/in_process_channel.hpp"
#include "proto/link/refusals.hpp"
#include "proto/link/session.hpp"

namespace penstock::proto_link {

struct LinkOptions {
  std::string address;                                       // host:port
  std::shared_ptr<proto_channel::InProcessChannel> channel;  // used instead of the address; may be null
  proto_access::Credentials credentials;
  spdlog::logger* log;
  const char* method;   // the path of the call
  std::string refused;  // begins the text of a refusal
  Policy policy = {};
  // A quicker way to the same scheduler, or empty. It replaces the address until an attempt to connect fails.
  std::string unix_socket = {};
};

// One thread does everything that has to do with time. Thread-safe.
template <class Up, class Down>
class Link final : private Connection::Owner {
 public:
  using Session = proto_link::Session<Up>;
  using Outgoing = proto_frame::Frame<Up>;
  using Inbox = proto_frame::Frame<Down>;

  class Owner {
   public:
    virtual ~Owner() = default;

    // ---- on the threads of the poller ----

    // A session begins. The owner can send one batch, and the next one after written().
    virtual void up(const std::shared_ptr<Session>& session, const v1::Welcome& welcome) = 0;
    virtual void resumed() = 0;  // after lost(), if the session goes on
    virtual void received(Inbox& inbox) = 0;
    virtual void cancelled(const std::vector<std::uint64_t>& /*tasks*/) {}  // as in Packet
    virtual void written() = 0;

    // ---- on the link's thread ----

    // The first call. If it returns a text, there will be no connection, for this reason.
    virtual std::string begin() { return ""; }
    virtual void hello(Outgoing& message) = 0;  // fills in the first message of a session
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
  // Begins no session after this one.
  void leave() { post(Leave{}); }
  // Ends the session, and does not reconnect.
  void request_stop() { post(Stop{}); }
  // The same, and waits until over() has returned, except on the link's own thread.
  void stop() {
    request_stop();
    if (thread_id_.load() == std::this_thread::get_id()) return;
    const detail::MutexLock lock(join_mutex_);
    if (thread_.joinable()) thread_.join();
  }
  // Ends the session. Begins another one, unless `for_good`.
  void hang_up(std::string why, bool for_good = false) { post(HangUp{std::move(why), for_good}); }
  // Calls the owner's tick() at this time, or earlier.
  void wake(TimePoint at) {
    if (at.time_since_epoch().count() >= sleeps_until_.load()) return;
    const detail::MutexLock lock(mutex_);
    woken_ = true;
    changed_.notify_one();
  }
  // Returns whether there is a session, but this process may be cut off from the network: its connection has broken, or a
  // heartbeat is overdue.
  bool may_be_cut_off() const {
    const detail::MutexLock lock(mutex_);
    if (!session_ || !session_->is_resumable()) return false;
    const auto connection = is_up_ ? welcomed_.lock() : nullptr;
    return !connection || Connection::Clock::now() - connection->heard() > heartbeat_ * 3 / 2;
  }

 private:
  static constexpr std::chrono::seconds kLongOutage{4};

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
        // Before glibc 2.30, libstdc++ converts this time to the system clock. TimePoint::max() would overflow, and the wait
        // would spin with the lock held.
        changed_.wait_until(lock.native(), std::min(next, Connection::Clock::now() + std::chrono::hours(1)),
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
    session_->note_renewal(options_.credentials.access()->holder.expires);
  }

  bool is_in_date() const {
    return proto_access::check_dates(options_.credentials.access()->holder, proto_access::wall_now(), "").ok();
  }

  // Trying again does not help at the start. Later it does, because somebody can replace the file or correct a clock.
  Ended distrusted(const std::string& why, double random) {
    if (!was_up_ || !options_.credentials.is_renewable()) {
      return {Ending::kRefused, std::string(proto_channel::kCannotJoin) + options_.address + ": " + why, random};
    }
    if (distrust_warnings_.allows(Connection::Clock::now())) {
      options_.log->warn("{}{}: {}. Trying again", proto_channel::kCannotJoin, options_.address, why);
    }
    return {Ending::kLost, why, random};
  }

  // The owner reports the first failure. This tells why the later attempts fail, such as the answer of a proxy.
  void report_outage(const Ended& end) {
    const auto now = Connection::Clock::now();
    if (is_up_) outage_warnings_.delay_until(now + kLongOutage);
    if (end.how != Ending::kLost || !outage_warnings_.allows(now)) return;
    options_.log->warn("still cannot reach the scheduler at {}: {}", options_.address,
                       has_timed_out_ ? "it does not answer" : end.why);
  }

  void handle(const Event& event) {
    if (const auto* const end = std::get_if<Ended>(&event)) {
      report_outage(*end);
      if (!is_up_) uses_unix_socket_ = false;
      {
        const detail::MutexLock lock(mutex_);
        is_up_ = false;
      }
      if (session_) session_->detach();
      connection_.reset();
      watch_.end_session();
    }
    std::vector<Action> actions;
    dialler_.handle(event, Connection::Clock::now(), actions);
    for (const Action& action : actions) {
      std::visit([this](const auto& specific) { this->carry_out(specific); }, action);
    }
  }

  void carry_out(const Dial&) {
    has_timed_out_ = false;
    // If the file is only missing or damaged, the last certificate still works.
    if (const absl::Status file = options_.credentials.refresh(); !file.ok() && !is_in_date()) {
      return post(distrusted(std::string(file.message()), 1));
    }
    const std::string key = watch_.begin_session();
    const std::string& address = uses_unix_socket_ ? options_.unix_socket : options_.address;
    // Before hello(), which needs the address that has answered.
    const auto remote = options_.channel ? nullptr : options_.credentials.connect(address);
    Outgoing hello;
    if (session_) {
      *hello.batch.mutable_resume() = session_->next_resume();
    } else {
      owner_.hello(hello);
      if (remote) hello.batch.mutable_resume();  // a connection within the process cannot break
    }
    std::shared_ptr<Poller> poller = session_ ? session_->shared_poller() : owner_.poller();
    if (!poller) {
      poller = std::make_shared<Poller>();
      poller->start();
    }
    const auto start = [&](std::shared_ptr<grpc::Channel> channel) {
      connection_ = Connection::create(std::move(channel), poller, *this);
      connection_->start(
          options_.method,
          options_.channel ? proto_access::Credentials(options_.credentials.token()) : options_.credentials,
          proto_frame::encode(hello), key);
    };
    if (remote) return start(remote);
    if (!options_.channel->start_call(start)) {
      post(Ended{Ending::kRefused,
                 "the local cluster has stopped: keep the result of Client::local() while you use the cluster", 0});
    }
  }
  void carry_out(const Close&) {
    has_timed_out_ = true;
    if (connection_) connection_->cancel();
  }
  void carry_out(const SayGoodbye&) { session_->say_goodbye(); }
  void carry_out(const EndSession&) {
    owner_.down();
    std::shared_ptr<Session> ended;  // destroyed after the lock
    const detail::MutexLock lock(mutex_);
    ended.swap(session_);
  }
  void carry_out(const Beat&) {
    const detail::MutexLock lock(beat_mutex_);
    session_->beat();
    owner_.beat();
    session_->flush();
  }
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

  bool received(const std::shared_ptr<Connection>& connection, const grpc::ByteBuffer& message) override {
    if (!is_up_) {
      if (!proto_frame::decode(message, inbox_)) return false;
      if (!inbox_.batch.has_welcome()) return true;
      if (!options_.channel) user_check_ = options_.credentials.check_user_of_server(connection->call());
      if (user_check_.ok()) welcome(connection, inbox_.batch.welcome());
      return user_check_.ok();
    }
    std::optional<Arrival> arrival = session_->take(message);
    if (!arrival || (arrival->batch && !proto_frame::decode(*std::move(arrival->batch), inbox_))) {
      is_garbled_ = true;
      return false;
    }
    if (!arrival->cancels.empty()) owner_.cancelled(arrival->cancels);
    if (arrival->batch) pass_inbox();
    session_->flush();
    return true;
  }

  void welcome(const std::shared_ptr<Connection>& connection, const v1::Welcome& welcome) {
    if (!proto_features::speaks_protocol(welcome))
      return hang_up(std::string("the scheduler is ") + proto_features::kTooOld + ": upgrade penstock-scheduler", true);
    const bool resumes = session_ != nullptr;
    if (resumes && !session_->attach(connection, welcome.received()))
      return hang_up("the scheduler has continued the session at a wrong position");
    const auto time_of = [](std::uint32_t ms) { return std::chrono::milliseconds(std::max(ms, 1U)); };
    {
      const detail::MutexLock lock(mutex_);
      if (!resumes) session_.reset(new Session(connection, welcome.session_key()), CallbackThread::dispose<Session>);
      welcomed_ = connection;
      heartbeat_ = time_of(welcome.heartbeat_ms());
      is_up_ = true;
    }
    was_up_ = true;
    distrust_warnings_.reset();
    refusals_.accepted();
    const Welcomed terms{heartbeat_, time_of(welcome.silence_ms()),
                         session_->is_resumable() ? time_of(welcome.session_timeout_ms()) : Duration{0}};
    {
      const detail::MutexLock lock(beat_mutex_);
      post(terms);  // first, because the owner may end the session at once
      resumes ? owner_.resumed() : owner_.up(session_, welcome);
    }
    pass_inbox();
  }

  void pass_inbox() {
    if (inbox_.batch.has_revoked()) {
      const auto& names = inbox_.batch.revoked().names();
      options_.credentials.set_revoked({names.begin(), names.end()});
    }
    owner_.received(inbox_);
  }

  void written() override {
    if (session_->was_written()) owner_.written();
    session_->flush();
  }

  void ended(const grpc::Status& status, bool is_marked) override {
    const double random = std::uniform_real_distribution<>(0, 1)(random_);
    if (const absl::Status user = std::exchange(user_check_, {}); !user.ok()) {
      const std::string why(user.message());
      return post(absl::IsPermissionDenied(user) ? distrusted(why, random) : Ended{Ending::kLost, why, random});
    }
    const std::string distrust = refusals_.counts(is_marked) ? options_.credentials.distrust_in(status) : "";
    Ended end = distrust.empty() ? ended_of(status, is_marked, random) : distrusted(distrust, random);
    // A scheduler that has never heard of resumable sessions misses the hello.
    const bool is_unknown = !is_up_ && status.error_code() == grpc::StatusCode::INVALID_ARGUMENT;
    if ((std::exchange(is_garbled_, false) || is_marked || is_unknown) && end.how == Ending::kLost)
      end.how = Ending::kClosed;
    post(std::move(end));
  }

  Ended ended_of(const grpc::Status& status, bool is_marked, double random) const {
    if (status.ok()) return {Ending::kLost, "the scheduler closed the connection", random};
    const std::string why = options_.credentials.explain(status);
    if (status.error_code() == grpc::StatusCode::ALREADY_EXISTS && refusals_.counts(is_marked))
      return {Ending::kNameTaken, why, random};
    if (!refusals_.is_final(status, is_marked)) return {Ending::kLost, why, random};
    if (status.error_code() != grpc::StatusCode::UNIMPLEMENTED)
      return {Ending::kRefused, options_.refused + why, random};
    return {
        Ending::kRefused,
        "the server at " + options_.address +
            " is not a Penstock scheduler: check host and port; clients and workers connect to port 8786 by default",
        random};
  }

  const LinkOptions options_;
  Owner& owner_;
  Dialler dialler_;                                        // of the thread
  AccessWatch watch_;                                      // of the thread
  std::shared_ptr<Connection> connection_;                 // of the thread
  bool has_timed_out_ = false;                             // of the thread; it has closed the connection itself
  bool over_ = false;                                      // of the thread
  bool uses_unix_socket_ = !options_.unix_socket.empty();  // of the thread
  std::atomic<bool> is_up_{false};                         // the connection was welcomed; changes with the lock
  // A welcome sets these with the lock, and the thread resets the session while there is no connection.
  std::shared_ptr<Session> session_;
  std::weak_ptr<Connection> welcomed_;
  Duration heartbeat_{};
  // These belong to the threads of the poller. The link's thread uses them only while there is no connection.
  Inbox inbox_;
  Refusals refusals_;
  absl::Status user_check_;  // an error if the scheduler may be that of another user
  bool is_garbled_ = false;  // a batch was unreadable, so the session cannot go on
  bool was_up_ = false;
  detail::WarningLimit distrust_warnings_{std::chrono::minutes(1)};
  detail::WarningLimit outage_warnings_{std::chrono::minutes(1), TimePoint::max()};
  std::minstd_rand random_{std::random_device{}()};
  std::atomic<TimePoint::rep> sleeps_until_{0};
  std::atomic<std::thread::id> thread_id_{};  // for stop(), because a join on another thread changes thread_

  mutable detail::Mutex mutex_;
  std::condition_variable changed_;
  std::vector<Event> events_ PENSTOCK_GUARDED_BY(mutex_);
  bool woken_ PENSTOCK_GUARDED_BY(mutex_) = false;
  detail::Mutex beat_mutex_;  // the first heartbeat waits until the owner has the session
  detail::Mutex join_mutex_;
  std::thread thread_ PENSTOCK_GUARDED_BY(join_mutex_);
};

}  // namespace penstock::proto_link
