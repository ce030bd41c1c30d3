#include "runtime/loop/concurrency_check.hpp"

#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <bit>
#include <chrono>
#include <thread>
#include <typeinfo>
#include <utility>

#include "penstock/detail/fork.hpp"
#include "penstock/log.hpp"

namespace penstock::detail {
namespace {

// A strand changes its thread all the time, and needs no test.
bool is_bare_io_context(const asio::any_io_executor& executor) {
  using Plain = asio::io_context::executor_type;
  using Tracked = decltype(asio::require(std::declval<Plain>(), asio::execution::outstanding_work_t::tracked));
  return executor.target_type() == typeid(Plain) || executor.target_type() == typeid(Tracked);
}

// The state that the two handlers of one test share.
struct OverlapTest {
  std::atomic<bool> has_begun{false};
  std::atomic<bool> has_ended{false};
};

}  // namespace

void ConcurrencyCheck::note_thread(const asio::any_io_executor& executor) {
  const std::uint64_t thread = this_thread_number();
  if (last_thread_.load(std::memory_order_relaxed) == thread || last_thread_.exchange(thread) == 0) return;
  // A test misses a thread that is busy, so it is repeated. It delays the loop, so the distance doubles each time.
  if (!std::has_single_bit(++changes_) || *has_warned_ || !is_bare_io_context(executor)) return;
  const auto handler = [test = std::make_shared<OverlapTest>(), has_warned = has_warned_] {
    constexpr std::chrono::milliseconds kWait{5};
    if (!test->has_begun.exchange(true)) {
      std::this_thread::sleep_for(kWait);
      test->has_ended = true;
    } else if (!test->has_ended && !has_warned->exchange(true)) {
      log(LogLevel::kWarning, "stream",
          "several threads run the io_context of a stream, so its nodes may run at the same time and give wrong "
          "results. Give the stream a strand as its loop: asio::make_strand(io)");
    }
  };
  asio::post(executor, handler);
  asio::post(executor, handler);
}

}  // namespace penstock::detail
