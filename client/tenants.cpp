#include "client/tenants.hpp"

#include <utility>

#include "client/wire.hpp"
#include "penstock/error.hpp"
#include "proto/random.hpp"

namespace penstock::client {
namespace {

// Each new process repeats all calls of set_up(), and the scheduler keeps their arguments in its memory.
constexpr std::size_t kMostSetUps = 1000;
constexpr std::size_t kMostSetUpBytes = std::size_t{256} << 20;

}  // namespace

Tenants::Tenants(const DriverOptions& options)
    : threads_per_process_(options.threads_per_process), is_inherited_(!options.tenant.empty()) {
  const detail::MutexLock lock(mutex_);
  if (is_inherited_) {
    make_current({options.tenant});
  } else if (threads_per_process_ > 0 && !options.has_thread_workers) {
    make_current({proto_random::token()});
  }
}

TenantPtr Tenants::current() const {
  if (current_address_ == nullptr) return nullptr;
  const detail::MutexLock lock(mutex_);
  return current_;
}

// Returns the previous tenant.
TenantPtr Tenants::make_current(Tenant tenant) {
  TenantPtr made(new Tenant(std::move(tenant)), [ended = ended_](const Tenant* last) {
    const std::unique_ptr<const Tenant> owned(last);
    const detail::MutexLock lock(ended->mutex);
    ended->keys.push_back(last->key);
  });
  current_address_ = made.get();
  return std::exchange(current_, std::move(made));
}

void Tenants::add(SetUp call) {
  TenantPtr previous;  // destroyed after the lock is released
  const detail::MutexLock lock(mutex_);
  Tenant next{proto_random::token()};
  if (current_ != nullptr) next.set_ups = current_->set_ups;
  next.set_ups.push_back(std::make_shared<const SetUp>(std::move(call)));
  if (next.set_ups.size() > kMostSetUps) {
    throw Error("set_up() was called " + std::to_string(kMostSetUps) +
                " times, its limit for one client. Pass values that change often as arguments of the tasks");
  }
  std::size_t bytes = 0;
  for (const auto& each : next.set_ups) bytes += each->input.size() + each->stage.constants.size();
  if (bytes > kMostSetUpBytes) {
    throw Error("the arguments of all calls of set_up() have " + std::to_string(bytes) + " bytes, and the limit is " +
                std::to_string(kMostSetUpBytes) + ". Pass large values to the tasks with broadcast()");
  }
  previous = make_current(std::move(next));
}

void Tenants::add_news_to(v1::ClientBatch& batch, const std::shared_ptr<const void>& session) {
  if (current_address_ == nullptr) return;
  std::vector<std::string> ended;
  {
    const detail::MutexLock lock(ended_->mutex);
    ended.swap(ended_->keys);
  }
  {
    const detail::MutexLock lock(mutex_);
    if (session_.owner_before(session) || session.owner_before(session_)) defined_.clear();
    session_ = session;
    for (const std::string& key : ended) {
      if (defined_.erase(key) > 0) batch.add_forget_tenants(key);
    }
  }
  define(current(), batch);
}

void Tenants::define(const TenantPtr& tenant, v1::ClientBatch& batch) {
  if (tenant == nullptr || is_inherited_) return;
  {
    const detail::MutexLock lock(mutex_);
    if (!defined_.insert(tenant->key).second) return;
  }
  v1::SetUps calls;
  for (const auto& each : tenant->set_ups) {
    v1::SetUps::Call& call = *calls.add_calls();
    wire::encode(each->stage, *call.mutable_stage());
    call.set_input(each->input);
  }
  v1::Tenant& message = *batch.add_tenants();
  message.set_key(tenant->key);
  message.set_threads_per_process(threads_per_process_);
  message.set_set_ups(calls.SerializeAsString());
}

}  // namespace penstock::client
