// Short busy waits. They are cheaper than sleeping if another thread is about to answer.
#pragma once

#include <chrono>
#include <thread>

namespace penstock::detail {

// Waits up to about 20 us until done() is true, and returns the result. `done` should read an atomic. On a machine with
// one core it does not wait, because no other thread could run.
template <class Done>
bool spin_until(Done done) {
  static const bool several_cores = std::thread::hardware_concurrency() > 1;
  if (done()) return true;
  if (!several_cores) return false;
  const auto end = std::chrono::steady_clock::now() + std::chrono::microseconds{20};
  do {
    for (int i = 0; i < 32; ++i) {
      if (done()) return true;
#if defined(__x86_64__) || defined(__i386__)
      __builtin_ia32_pause();
#endif
    }
  } while (std::chrono::steady_clock::now() < end);
  return done();
}

}  // namespace penstock::detail
