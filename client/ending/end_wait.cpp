#include "client/ending/end_wait.hpp"

#include <utility>

#include "client/log.hpp"

namespace penstock::client {

EndWait::EndWait(std::weak_ptr<detail::TaskPort> port, const char* explanation)
    : port_(std::move(port)), explanation_(explanation) {}

std::string EndWait::obstacle() {
  const TimePoint now = std::chrono::steady_clock::now();
  if (explanation_ != nullptr && now - begin_ >= kUntilLog) log().warn("{}", std::exchange(explanation_, nullptr));
  const detail::PortPtr port = port_.lock();
  if (!port || !port->is_cut_off()) connected_ = now;
  if (now - connected_ < kWithoutScheduler) return "";
  return "the scheduler has not answered for " + std::to_string(kWithoutScheduler.count()) + " s";
}

}  // namespace penstock::client
