#include "runtime/connectors/net/uplink.hpp"

#include "runtime/connectors/net/listener.hpp"
#include "runtime/connectors/net/loop_executor.hpp"

#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/connect.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/system/system_error.hpp>
#include <chrono>
#include <thread>
#include <utility>

#include "penstock/error.hpp"
#include "runtime/connectors/tcp_reach.hpp"

namespace penstock::net {
namespace {

using boost::asio::awaitable;
using boost::system::error_code;

constexpr auto kConnectTimeout = std::chrono::seconds{5};
constexpr auto kGoodbyeTimeout = std::chrono::seconds{5};

// A standby connects too. A further connection could disturb a server that expects few, so that one comes first.
std::shared_ptr<detail::HealthProbe> reach_of(const Destination& to,
                                              const std::shared_ptr<std::atomic<bool>>& is_connected) {
  return std::make_shared<detail::HealthProbe>(
      [is_connected, tcp = connectors::tcp_health_probe(to.subject, to.host, to.port)] {
        if (!*is_connected) std::this_thread::sleep_for(std::chrono::milliseconds{500});
        if (!*is_connected) tcp->probe();
      });
}

}  // namespace

Uplink::Uplink(const boost::asio::any_io_executor& executor, Destination destination, ReconnectOptions reconnect)
    : executor_(executor),
      destination_(std::move(destination)),
      reconnect_(std::move(reconnect)),
      backoff_(reconnect_),
      resolver_(executor),
      timer_(executor),
      health_probe_(reach_of(destination_, is_connected_)) {}

void Uplink::start() {
  boost::asio::post(executor_, [self = shared_from_this()] { self->run_if_needed(); });
}

void Uplink::send(const std::string& text, Sent sent) {
  outgoing_.push_back({&text, std::move(sent)});
  wake_.notify();
  run_if_needed();
}

void Uplink::finish() {
  finished_ = true;
  wake_.notify();
  if (outgoing_.empty() && outage_) timer_.cancel();
}

void Uplink::abandon() {
  boost::asio::post(executor_, [self = shared_from_this()] {
    self->abandoned_ = true;
    self->wake_.notify();
    if (!self->leaving_) self->timer_.cancel();
    // A pending write is cut, because the peer may never read. If the peer has confirmed all elements, it has read
    // them, and the write will complete by itself.
    if (self->writing_ && self->written_ > 0) self->cut();
  });
}

void Uplink::confirm(std::uint64_t number) {
  while (written_ > 0 && first_ < number) finish_first(nullptr);
  if (is_done() || written_ < writable()) wake_.notify();
}

void Uplink::finish_first(std::exception_ptr error) {
  auto sent = std::move(outgoing_.front().sent);
  outgoing_.pop_front();
  --written_;
  ++first_;
  stalls_.note_progress();
  sent(std::move(error));
  backoff_.connected();  // not earlier, because a peer may accept connections and close them immediately
}

// The peer does not say which element it has refused. That is certain only if the connection had no other one.
void Uplink::blame(std::exception_ptr refusal) {
  if (first_ == first_here_ && written_ == 1) return finish_first(std::move(refusal));
  suspects_end_ = std::max(suspects_end_, written());
}

void Uplink::fail_if_replaced() {
  while (health_probe_->is_abandoned() && !abandoned_ && !outgoing_.empty()) {
    ++written_;
    finish_first(std::make_exception_ptr(Unavailable(destination_.subject + ": " + detail::HealthProbe::kAbandoned)));
  }
}

// How many of the elements may be written to this connection.
std::size_t Uplink::writable() const {
  return first_ < suspects_end_ ? std::min<std::size_t>(outgoing_.size(), 1) : outgoing_.size();
}

void Uplink::run_if_needed() {
  if (running_ || is_done()) return;
  running_ = true;
  watch_for_stalls();
  boost::asio::co_spawn(executor_, run(shared_from_this()), boost::asio::detached);
}

void Uplink::watch_for_stalls() {
  ticker_.expires_after(connectors::StallWatch::kPatience / 5);
  ticker_.async_wait([weak = weak_from_this()](error_code error) {
    const auto self = weak.lock();
    if (!self || error || self->is_done()) return;
    self->watch_for_stalls();
    self->stalls_.look(self->written_ > 0, self->reconnect_, self->destination_.subject);
  });
}

awaitable<void> Uplink::run(std::shared_ptr<Uplink> self) {
  while (!self->is_done()) {
    std::string why;
    bool declined = false;
    self->first_here_ = self->first_;
    try {
      co_await self->connect_in_time();
      co_await self->write_until_done();
    } catch (const std::exception& error) {
      why = error.what();
      declined = dynamic_cast<const Declined*>(&error) != nullptr;
    }
    self->cut();
    while (self->reading_) co_await self->wake_.wait();
    self->leaving_ = false;
    auto complaint = self->take_complaint();
    if (complaint.refusal && !self->abandoned_) self->blame(std::move(complaint.refusal));
    self->written_ = 0;
    self->fail_if_replaced();
    if (self->is_done()) break;
    if (std::string problem = self->channel_->problem(); !problem.empty()) {
      why = std::move(problem);
      declined = true;
    }
    self->lost(complaint.text.empty() ? why : complaint.text, declined);
    co_await self->pause();
  }
  self->running_ = false;
  self->ticker_.cancel();
  self->health_probe_->set_in_outage(false);
  if (self->abandoned_) std::exchange(self->outgoing_, {}).clear();
}

awaitable<void> Uplink::connect_in_time() {
  timer_.expires_after(kConnectTimeout);
  timer_.async_wait([weak = weak_from_this()](error_code error) {
    const auto self = weak.lock();
    if (self && (!error || self->abandoned_)) self->cut();
  });
  std::exception_ptr error;
  try {
    co_await open_channel();
    co_await connect();
  } catch (...) {
    error = std::current_exception();
  }
  if (timer_.cancel() == 0) throw Error("no answer within 5 s");  // the timer has expired
  if (error) std::rethrow_exception(error);
  lost_ = nullptr;
  *is_connected_ = true;
  health_probe_->set_in_outage(false);
  if (std::exchange(outage_, false)) detail::notice(reconnect_, destination_.subject, "connected again");
}

awaitable<void> Uplink::open_channel() {
  cut_ = false;
  channel_ = std::make_shared<Channel>(tcp::socket(executor_), Channel::Role::client, destination_.tls);
  const auto endpoints =
      co_await resolver_.async_resolve(destination_.host, destination_.port, boost::asio::use_awaitable);
  if (cut_) throw boost::system::system_error(boost::asio::error::operation_aborted);
  co_await boost::asio::async_connect(channel_->socket(), endpoints, boost::asio::use_awaitable);
  set_up(channel_->socket());
  co_await channel_->shake_hands();
}

void Uplink::cut() {
  cut_ = true;
  *is_connected_ = false;
  resolver_.cancel();
  if (channel_) channel_->close();
}

awaitable<void> Uplink::read_until_lost(std::shared_ptr<Uplink> self) {
  try {
    co_await self->read();
  } catch (...) {
    self->lost_ = std::current_exception();
  }
  self->reading_ = false;
  self->wake_.notify();
}

awaitable<void> Uplink::write_until_done() {
  reading_ = true;
  boost::asio::co_spawn(executor_, read_until_lost(shared_from_this()), boost::asio::detached);
  while (!is_done()) {
    if (lost_) std::rethrow_exception(lost_);
    if (written_ >= writable()) {
      co_await wake_.wait();
      continue;
    }
    co_await let_elements_join();
    if (!is_done() && !lost_ && written_ < writable()) co_await write_some();
  }
  co_await leave();
}

// A write costs as much as many elements do. So this lets the loop run while further elements follow closely, from a source
// or from emit() on another thread.
awaitable<void> Uplink::let_elements_join() {
  using Clock = std::chrono::steady_clock;
  constexpr std::chrono::microseconds kLongestGap{5};
  constexpr std::chrono::microseconds kLongestDelay{100};
  const Clock::time_point begin = Clock::now();
  for (Clock::time_point now = begin, last_arrival = begin;
       now - last_arrival < kLongestGap && now - begin < kLongestDelay;) {
    const std::size_t before = outgoing_.size();
    co_await boost::asio::post(executor_, boost::asio::use_awaitable);
    now = Clock::now();
    if (outgoing_.size() != before) last_arrival = now;
  }
}

awaitable<void> Uplink::write_some() {
  Batch batch;
  for (std::size_t i = written_; i < writable(); ++i) batch.push_back(outgoing_[i].text);
  writing_ = true;
  const std::shared_ptr<void> over(nullptr, [this](void*) { writing_ = false; });
  written_ += batch.size();
  co_await write(std::move(batch));
}

awaitable<void> Uplink::leave() {
  leaving_ = true;
  timer_.expires_after(kGoodbyeTimeout);
  timer_.async_wait([weak = weak_from_this()](error_code error) {
    const auto self = weak.lock();
    if (self && !error) self->cut();
  });
  co_await say_goodbye();
  while (reading_) co_await wake_.wait();
  timer_.cancel();
  leaving_ = false;
}

awaitable<void> Uplink::pause() {
  timer_.expires_after(backoff_.next());
  error_code ignored;
  co_await timer_.async_wait(into(ignored));
}

// An outage gets one notice, and another one if the peer then refuses the connection.
void Uplink::lost(const std::string& why, bool declined) {
  health_probe_->set_in_outage(true);
  if (std::exchange(outage_, true) && (!declined || why == told_)) return;
  told_ = why;
  detail::notice(reconnect_, destination_.subject, "no connection (" + why + "); connecting again");
}

}  // namespace penstock::net
