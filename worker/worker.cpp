#include <penstock/worker.hpp>

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <utility>

#include "penstock/detail/fork.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/detail/tasks/shared_values.hpp"
#include "penstock/error.hpp"
#include "proto/globals/task_globals.hpp"
#include "proto/link/token.hpp"
#include "proto/random.hpp"
#include "worker/driver.hpp"
#include "worker/executor.hpp"
#include "worker/link.hpp"
#include "worker/system/control_groups.hpp"
#include "worker/system/process_stat.hpp"
#include "worker/values/input_assembler.hpp"
#include "worker/values/value_store.hpp"
#include "worker/with_globals.hpp"
#include "worker/worker_parts.hpp"

namespace penstock {
namespace {

using Clock = std::chrono::steady_clock;

// Also puts the address of the access file into the options.
proto_access::Credentials credentials_of(WorkerOptions& options) {
  const bool uses_environment = options.access.empty() && options.token.empty();
  auto credentials = proto_access::Credentials::from_file(
      uses_environment ? proto_access::path_from_environment() : options.access, proto_access::Role::kWorker,
      proto_token::given_or_from_environment(options.token));
  if (!credentials.ok()) throw Error(std::string(credentials.status().message()));
  const std::string address = credentials->current_address("");
  if (!address.empty() && (options.scheduler.empty() || options.scheduler == WorkerOptions().scheduler))
    options.scheduler = address;
  return *std::move(credentials);
}

WorkerOptions completed(WorkerOptions options) {
  detail::begin_cluster();
  if (options.name.empty()) options.name = worker::default_worker_name();
  if (options.threads.at_least(0, "WorkerOptions::threads") == 0) options.threads = worker::usable_cpus();
  options.threads = std::min<std::size_t>(options.threads, worker::BlackBox::kMaxThreads);
  options.memory_limit.at_least(0, "WorkerOptions::memory_limit");
  if (!options.max_value_bytes) options.max_value_bytes = worker::default_value_bytes(options.memory_limit, 1);
  options.max_value_bytes->at_least(0, "WorkerOptions::max_value_bytes");
  return options;
}

// Leaves half of the descriptors to connections and users' functions.
worker::ValueStoreLimits value_limits(const WorkerOptions& options, unsigned siblings) {
  rlimit descriptors{};
  getrlimit(RLIMIT_NOFILE, &descriptors);
  return {*options.max_value_bytes / std::max(siblings, 1U), static_cast<std::size_t>(descriptors.rlim_cur / 2),
          *options.max_value_bytes};
}

proto_resources::Allocation resources_of(const WorkerOptions& options) {
  auto resources = proto_resources::parse_with_units(options.resources);
  if (!resources.ok()) throw Error(std::string(resources.status().message()));
  if (options.memory_limit > 0) {
    resources->amounts.emplace("memory", static_cast<std::int64_t>(options.memory_limit * 1000));
  }
  return *std::move(resources);
}

worker::LinkOptions link_options(const WorkerOptions& options, worker::WorkerParts& parts,
                                 std::shared_ptr<worker::BlackBox> black_box, const std::string& task_key) {
  worker::LinkOptions link;
  link.black_box = std::move(black_box);
  link.scheduler = options.scheduler;
  link.unix_socket = parts.unix_socket;
  link.channel = std::move(parts.channel);
  link.identity = {options.name,
                   static_cast<std::uint32_t>(options.threads),
                   options.memory_limit,
                   options.supervised,
                   task_key,
                   resources_of(options).amounts,
                   options.resource_group};
  link.identity.units = resources_of(options).units;
  link.identity.leave_when_idle = options.leave_when_idle.not_negative("WorkerOptions::leave_when_idle");
  link.identity.launcher = std::move(parts.launcher);
  link.identity.starts_processes = parts.orders != nullptr;
  link.identity.parent = parts.parent;
  link.identity.tenant = parts.tenant;
  link.identity.site = parts.site;
  link.identity.leaves_at = parts.leaves_at;
  link.orders = std::move(parts.orders);
  link.credentials = *parts.credentials;
  link.bind = std::move(parts.bind);
  link.policy.first_timeout = link.policy.reconnect_timeout =
      options.reconnect_timeout.not_negative("WorkerOptions::reconnect_timeout");
  return link;
}

WorkerEnd public_end(worker::LinkEnd end) {
  using Reason = worker::LinkEnd::Reason;
  switch (end.reason) {
    case Reason::kRefused:
      return {WorkerEnd::Reason::kRefused, std::move(end.text)};
    case Reason::kRetired:
      return {WorkerEnd::Reason::kRetired, std::move(end.text)};
    case Reason::kStuck:
      return {WorkerEnd::Reason::kStuck, std::move(end.text)};
    case Reason::kAbandoned:
      return {WorkerEnd::Reason::kAbandoned, std::move(end.text)};
    case Reason::kLeft:
    case Reason::kCancelled:
      break;
  }
  return {WorkerEnd::Reason::kStopped, std::move(end.text)};
}

}  // namespace

std::string worker::default_worker_name() {
  std::array<char, 256> host{};
  if (gethostname(host.data(), host.size() - 1) != 0) host[0] = '\0';
  return proto_random::name_of_process(host[0] != '\0' ? host.data() : "worker");
}

struct Worker::State {
  State(WorkerOptions completed_options, worker::WorkerParts parts)
      : options(std::move(completed_options)),
        driver(std::make_shared<worker::Driver>(
            worker::CoreOptions{static_cast<std::uint32_t>(options.threads),
                                options.threads * worker::kMaxQueuedPerThread},
            std::make_shared<worker::ValueStore>(value_limits(options, parts.siblings)), options.supervised)),
        channel(parts.channel),
        black_box(std::move(parts.black_box)),
        openmp_threads(parts.openmp_threads),
        credentials(*parts.credentials),
        tenant(parts.tenant),
        link(link_options(options, parts, black_box, task_key), driver) {}

  const WorkerOptions options;
  const std::shared_ptr<worker::Driver> driver;
  const std::shared_ptr<proto_channel::InProcessChannel> channel;  // to a scheduler in this process, or null
  const std::shared_ptr<worker::BlackBox> black_box;
  const unsigned openmp_threads;
  const proto_access::Credentials credentials;
  const std::string tenant;
  const std::string task_key = proto_random::token();
  worker::Link link;
  detail::Mutex mutex;
  std::unique_ptr<worker::Executor> executor PENSTOCK_GUARDED_BY(mutex);
};

Worker::Worker(WorkerOptions options) : Worker(std::move(options), worker::WorkerParts{}) {}

Worker::Worker(WorkerOptions options, worker::WorkerParts parts) {
  if (!parts.credentials) parts.credentials = credentials_of(options);
  const bool is_whole_process = parts.is_whole_process;
  state_ = std::make_unique<State>(completed(std::move(options)), std::move(parts));
  if (!is_whole_process) return;
  proto_globals::serve_one_client(state_->options.threads == 1, [driver = state_->driver](std::string why) {
    driver->give_up_running_tasks(worker::refusal_for_globals(std::move(why), ""));
  });
}

Worker::~Worker() {
  if (detail::cluster_stayed_in_parent()) {
    detail::never_free(state_.release());
  } else {
    stop();
  }
}

void Worker::start() {
  const detail::MutexLock lock(state_->mutex);
  if (state_->executor) return;
  const WorkerOptions& options = state_->options;
  if (*options.max_value_bytes > 0) detail::limit_shared_values(*options.max_value_bytes);
  auto inputs = std::make_shared<worker::InputAssembler>(options.name, state_->driver->values(), state_->credentials);
  state_->executor = std::make_unique<worker::Executor>(
      state_->driver, std::move(inputs), options.threads,
      worker::WorkerAddress{options.name, options.scheduler, state_->credentials, state_->channel, state_->task_key,
                            resources_of(options).units, state_->tenant},
      state_->black_box, state_->openmp_threads);
  state_->link.start();
}

void Worker::leave() {
  state_->link.leave();  // first, so that the end of the connection is expected
  state_->driver->leave();
}

bool Worker::stop(Interval grace) {
  const detail::MutexLock lock(state_->mutex);
  if (!state_->executor) return true;
  const Clock::time_point deadline = Clock::now() + grace;
  leave();
  if (!state_->link.wait_until(deadline)) {
    state_->link.cancel();
    wait();
  }
  // The wait for clients to fetch stored results may have used up the grace, and idle threads need a moment to end.
  return state_->executor->stop(state_->driver->is_idle() ? Clock::now() + grace : deadline);
}

WorkerEnd Worker::wait() {
  while (true) {
    if (auto end = wait_for(std::chrono::hours(1))) return *std::move(end);
  }
}

std::optional<WorkerEnd> Worker::wait_for(Interval timeout) {
  auto end = state_->link.wait_until(Clock::now() + timeout);
  if (!end) return std::nullopt;
  return public_end(*std::move(end));
}

const std::string& Worker::name() const { return state_->options.name; }

unsigned Worker::threads() const { return state_->options.threads; }

}  // namespace penstock
