#include "runtime/tasks/program_events.hpp"

#include <atomic>
#include <set>

#include "penstock/detail/mutex.hpp"

namespace penstock::detail {
namespace {

struct SentFunctions {
  Mutex mutex;
  std::set<const void*> all PENSTOCK_GUARDED_BY(mutex);
  std::atomic<std::size_t> count{0};
};

SentFunctions& known_sent_functions() {
  static auto& functions = *new SentFunctions;
  return functions;
}

constinit std::atomic<void (*)()> wait_observer{nullptr};

}  // namespace

void note_sent_function(const void* code) {
  static constinit thread_local const void* last = nullptr;
  if (last == code) return;
  last = code;
  SentFunctions& functions = known_sent_functions();
  const MutexLock lock(functions.mutex);
  functions.all.insert(code);
  functions.count = functions.all.size();
}

std::vector<const void*> sent_functions() {
  SentFunctions& functions = known_sent_functions();
  const MutexLock lock(functions.mutex);
  return {functions.all.begin(), functions.all.end()};
}

std::size_t count_sent_functions() { return known_sent_functions().count; }

void observe_waits(void (*observer)()) { wait_observer = observer; }

void note_wait() {
  if (const auto observer = wait_observer.load(std::memory_order_acquire)) observer();
}

}  // namespace penstock::detail
