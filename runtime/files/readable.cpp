#include "runtime/files/readable.hpp"

#include <asio/bind_executor.hpp>
#include <type_traits>
#include <utility>

#include "penstock/detail/loop/coroutine.hpp"

namespace penstock::detail {
namespace {

using Descriptors = std::vector<asio::posix::stream_descriptor*>;

// Cancels the timer and all pending waits. Otherwise they would end a later wait.
class CancelAll {
 public:
  CancelAll(std::shared_ptr<Loop> loop, const Descriptors& descriptors)
      : loop_(std::move(loop)), descriptors_(descriptors) {}
  CancelAll(const CancelAll&) = delete;
  CancelAll& operator=(const CancelAll&) = delete;
  ~CancelAll() {
    if (timer) loop_->cancel(*timer);
    std::error_code ignored;
    for (auto* descriptor : descriptors_) descriptor->cancel(ignored);
  }

  std::optional<Loop::Timer> timer;

 private:
  const std::shared_ptr<Loop> loop_;
  const Descriptors& descriptors_;
};

// If there is a timer, only the timer owns the wait. A loop that ends drops its timers, but a pending descriptor wait
// on a foreign loop would keep that loop alive.
template <class Kept>
void complete_when_readable(Loop& loop, asio::posix::stream_descriptor& descriptor, Kept wait) {
  descriptor.async_wait(asio::posix::stream_descriptor::wait_read,
                        asio::bind_executor(loop.executor(), [wait](const std::error_code&) {
                          if constexpr (requires { wait.lock(); }) {
                            if (const auto self = wait.lock()) self->complete();
                          } else {
                            wait->complete();
                          }
                        }));
}

}  // namespace

asio::awaitable<void> until_readable(std::shared_ptr<Loop> loop, Descriptors descriptors,
                                     std::optional<Duration> longest) {
  CancelAll cancel(loop, descriptors);
  auto readable = suspend([&loop, &descriptors, &timer = cancel.timer, longest](const std::shared_ptr<Wait>& wait) {
    if (longest) timer = loop->call_at(loop->now() + *longest, [wait] { wait->complete(); });
    wait->allow_cancellation([] {});
    for (auto* descriptor : descriptors) {
      if (longest) {
        complete_when_readable(*loop, *descriptor, std::weak_ptr(wait));
      } else {
        complete_when_readable(*loop, *descriptor, wait);
      }
    }
  });
  co_await std::move(readable);
}

}  // namespace penstock::detail
