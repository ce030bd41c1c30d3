// Reports an io_context that is the loop of a graph, and that several threads run at the same time.
#pragma once

#include <asio/any_io_executor.hpp>
#include <atomic>
#include <cstdint>
#include <memory>

namespace penstock::detail {

// Finds out whether several threads run an io_context, which Asio does not tell. A change of the thread proves nothing,
// because one thread may take the context over from another. So after such a change the class posts two handlers, of
// which the first waits briefly. It warns if they overlap. A context with one thread is never tested. Thread-safe.
class ConcurrencyCheck {
 public:
  // Call it whenever a thread of the executor's context works for the loop.
  void note_thread(const asio::any_io_executor& executor);

 private:
  const std::shared_ptr<std::atomic<bool>> has_warned_ = std::make_shared<std::atomic<bool>>(false);
  std::atomic<std::uint64_t> last_thread_{0};
  std::atomic<std::uint64_t> changes_{0};
};

}  // namespace penstock::detail
