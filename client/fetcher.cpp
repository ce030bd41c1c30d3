#include "client/fetcher.hpp"

#include <optional>
#include <utility>

#include "proto/link/callback_thread.hpp"

namespace penstock::client {

void Fetcher::read(v1::KeptValue value, Done done, proto_values::IsCutOff is_cut_off) {
  if (!proto_link::CallbackThread::here()) {  // there, `done` must not hold the last reference to the session
    if (auto here = proto_values::read_here(value); here.ok()) return done(std::move(here));
  }
  {
    const detail::MutexLock lock(shared_->mutex);
    if (!shared_->stopped) {
      shared_->jobs.push_back({std::move(value), std::move(done), std::move(is_cut_off)});
      if (shared_->idle < shared_->jobs.size() && threads_.size() < kThreads) {
        threads_.emplace_back([shared = shared_] { run(*shared); });
      }
      shared_->changed.notify_one();
      return;
    }
  }
  done(absl::CancelledError("the client is closed"));
}

void Fetcher::run(Shared& shared) {
  const proto_link::CallbackThread scope;  // a callback may drop the last reference to the client
  detail::UniqueLock lock(shared.mutex);
  while (true) {
    ++shared.idle;
    shared.changed.wait(lock.native(),
                        [&]() PENSTOCK_REQUIRES(shared.mutex) { return shared.stopped || !shared.jobs.empty(); });
    --shared.idle;
    if (shared.jobs.empty()) return;
    std::optional<Job> job = std::move(shared.jobs.front());
    shared.jobs.pop_front();
    const bool stopped = shared.stopped;
    lock.unlock();
    job->done(stopped ? absl::CancelledError("the client is closed") : shared.reader.read(job->value, job->is_cut_off));
    job.reset();  // without the lock: this may destroy other objects
    lock.lock();
  }
}

void Fetcher::stop() {
  std::vector<std::thread> threads;
  {
    const detail::MutexLock lock(shared_->mutex);
    shared_->stopped = true;
    threads.swap(threads_);
  }
  shared_->reader.cancel();
  shared_->changed.notify_all();
  for (auto& thread : threads) {
    thread.get_id() == std::this_thread::get_id() ? thread.detach() : thread.join();
  }
}

}  // namespace penstock::client
