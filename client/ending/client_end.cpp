#include "client/ending/client_end.hpp"

#include <string>
#include <utility>

#include "client/driver.hpp"
#include "client/ending/effects.hpp"
#include "client/ending/end_wait.hpp"
#include "client/ending/program_end.hpp"
#include "penstock/detail/mutex.hpp"
#include "proto/link/callback_thread.hpp"

namespace penstock::client {

struct ClientEnd::Shared {
  std::weak_ptr<Driver> driver;
  detail::Mutex mutex;  // also held during a report, so that the exit waits for it
  bool has_given_up PENSTOCK_GUARDED_BY(mutex) = false;
};

ClientEnd::ClientEnd(const std::shared_ptr<Driver>& driver)
    : shared_(std::make_shared<Shared>()),
      at_exit_(finish_at_exit(ExitStage::kClients, [shared = shared_] { finish(*shared); })) {
  shared_->driver = driver;
}

ClientEnd::~ClientEnd() {
  // The exception tells the program that its work is incomplete.
  if (std::uncaught_exceptions() <= exceptions_ && !abandons_work()) finish(*shared_);
}

void ClientEnd::finish(Shared& shared) {
  const std::shared_ptr<Driver> driver = shared.driver.lock();
  // The thread of a connection gets here only if a log handler calls exit(), and it cannot wait for results.
  if (!driver || proto_link::CallbackThread::here()) return;
  if (const detail::MutexLock lock(shared.mutex); shared.has_given_up) return;
  EndWait patience(driver,
                   "the end of a client is still waiting for tasks that return nothing, or that have a callback. "
                   "cancel() those that you do not need, or call close() to wait without this message");
  std::string why;
  try {
    why = driver->effects().wait(&patience);
  } catch (const std::exception& error) {  // This thread runs a task, which cannot wait any longer.
    why = error.what();
  }
  const detail::MutexLock lock(shared.mutex);
  if (std::exchange(shared.has_given_up, !why.empty())) return;
  if (why.empty()) why = driver->effects().take_unread().text();
  if (!why.empty()) report_lost_work(why);
}

}  // namespace penstock::client
