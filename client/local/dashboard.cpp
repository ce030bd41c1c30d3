// The dashboard of a program without a cluster.
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <thread>
#include <utility>

#include "penstock/dashboard.hpp"
#include "penstock/detail/fork.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/error.hpp"
#include "proto/access/token_text.hpp"
#include "proto/profile/recordings.hpp"
#include "runtime/monitor/element_samples.hpp"
#include "runtime/monitor/watch.hpp"
#include "scheduler/dashboard/dashboard_login.hpp"
#include "scheduler/dashboard/profiles.hpp"
#include "scheduler/dashboard/server.hpp"
#include "scheduler/monitor/streams.hpp"

namespace penstock {
namespace {

constexpr std::chrono::seconds kPeriod{1};
constexpr scheduler::ClientId kThisProgram{1};
constexpr std::uint64_t kThisStream = 1;

scheduler::TimePoint now() { return std::chrono::steady_clock::now(); }

// This dashboard sees no workers. With the figures of a scatter() and a gather(), its diagnosis would ask for some.
void hide_workers(detail::NodeReport& node) {
  node.on_workers = false;
  node.in_flight = {.used = node.in_flight.used};
  node.held = node.ready = 0;
}

// Gives access to the graph of a handle.
class WholeGraph : public NodeHandle {
 public:
  WholeGraph(const NodeHandle& node, bool shows_elements) : NodeHandle(node), shows_elements_(shows_elements) {
    if (shows_elements) detail::show_elements(*hold_);
  }
  detail::GraphReport report() const {
    detail::GraphReport all = detail::report(*hold_);
    all.id = kThisStream;
    for (detail::NodeReport& each : all.nodes) {
      hide_workers(each);
      if (!shows_elements_) each.elements.reset();  // a client may have asked for them
    }
    return all;
  }
  proto_profile::Subject subject() const { return proto_profile::Subject::of(*hold_); }

 private:
  bool shows_elements_;
};

}  // namespace

class Dashboard::State {
 public:
  State(const NodeHandle& stream, DashboardOptions options) : graph_(stream, options.show_elements), started_(now()) {
    look();
    auto server = scheduler::Dashboard::start({.address = options.address,
                                               .port = options.port,
                                               .allowed_hosts = options.allowed_hosts,
                                               .allowed_hosts_option = "DashboardOptions::allowed_hosts",
                                               .login = login_.for_dashboard(),
                                               .profiles = &profiles_},
                                              [this] { return snapshot(); });
    if (!server.ok()) throw Error("Dashboard: " + std::string(server.status().message()));
    server_ = std::move(*server);
    thread_ = std::thread([this] { run(); });
  }
  ~State() {
    {
      const detail::MutexLock lock(mutex_);
      ended_ = true;
    }
    end_.notify_one();
    if (thread_.joinable()) thread_.join();
    server_.reset();
  }

  std::string url() const { return server_->url(); }
  bool stayed_in_parent() const { return detail::stayed_in_parent(maker_); }

 private:
  void run() {
    detail::UniqueLock lock(mutex_);
    while (!end_.wait_for(lock.native(), kPeriod, [this]() PENSTOCK_REQUIRES(mutex_) { return ended_; })) {
      lock.unlock();
      look();
      for (const auto& [number, part] : recordings_.take_finished()) profiles_.add(number, 0, part);
      lock.lock();
    }
  }

  void look() {
    std::vector<detail::GraphReport> reports;
    reports.push_back(graph_.report());
    const detail::MutexLock lock(mutex_);
    is_ready_ = reports.front().is_ready;
    streams_.report(
        kThisProgram, "this program", std::move(reports), now(), 0,
        [](std::uint64_t) { return scheduler::NodeTasks{}; }, [](const scheduler::StreamSnapshot&, bool) {});
  }

  void record(const scheduler::ProfileRequest& request) {
    profiles_.expect(request.number, 0, program_invocation_short_name, false);
    recordings_.start(request.number, std::chrono::ceil<std::chrono::milliseconds>(request.end - now()),
                      graph_.subject());
  }

  scheduler::Snapshot snapshot() {
    scheduler::Snapshot shown;
    shown.is_local = true;
    shown.started = started_;
    shown.at = now();
    const detail::MutexLock lock(mutex_);
    shown.is_ready = is_ready_;
    streams_.fill(shown);
    return shown;
  }

  const std::uint64_t maker_ = detail::this_thread_number();
  const WholeGraph graph_;
  const scheduler::TimePoint started_;
  detail::Mutex mutex_;
  std::condition_variable end_;
  bool ended_ PENSTOCK_GUARDED_BY(mutex_) = false;
  bool is_ready_ PENSTOCK_GUARDED_BY(mutex_) = false;
  scheduler::Streams streams_ PENSTOCK_GUARDED_BY(mutex_);
  proto_profile::Recordings recordings_;
  scheduler::Profiles profiles_{[this](const scheduler::ProfileRequest& request) { record(request); }};
  scheduler::DashboardLogin login_{proto_token::from_environment()};
  std::unique_ptr<scheduler::Dashboard> server_;
  std::thread thread_;
};

Dashboard::Dashboard(const NodeHandle& stream, DashboardOptions options)
    : state_(std::make_unique<State>(stream, std::move(options))) {}
Dashboard::~Dashboard() {
  // In a forked child, the destructor would wait for threads of the parent.
  if (state_->stayed_in_parent()) detail::never_free(state_.release());
}

std::string Dashboard::url() const { return state_->url(); }

}  // namespace penstock
