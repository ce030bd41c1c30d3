// The connection of a sink. It keeps the elements until they have arrived, and reconnects when it is lost.
#pragma once

#include "runtime/connectors/net/channel.hpp"
#include "runtime/connectors/net/wakeup.hpp"

#include <atomic>
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <exception>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "penstock/error.hpp"
#include "penstock/reconnect.hpp"
#include "runtime/connectors/stall_watch.hpp"
#include "runtime/state/health_probe.hpp"

namespace penstock::net {

// The server of a sink.
struct Destination {
  std::string subject;  // begins the notices: "to_tcp(localhost:9000)"
  std::string host;
  std::string port;
  std::shared_ptr<connectors::TlsContext> tls;  // null for plain text
};

// Derived classes implement the protocol. Call the functions on the loop's thread, unless a comment allows any thread.
class Uplink : public std::enable_shared_from_this<Uplink> {
 public:
  using Sent = absl::AnyInvocable<void(std::exception_ptr)>;

  Uplink(const boost::asio::any_io_executor& executor, Destination destination, ReconnectOptions reconnect);
  virtual ~Uplink() = default;

  // Throws if the element can never be sent, even over a new connection.
  virtual void check(const std::string& /*text*/) const {}
  // Connects. Any thread.
  void start();
  // Sends an element. Calls `sent` with null when it has arrived. `text` must stay valid until then.
  void send(const std::string& text, Sent sent);
  // Closes the connection when all elements have arrived.
  void finish();
  // Closes the connection now and drops the elements that were not sent. Any thread.
  void abandon();
  const std::shared_ptr<detail::HealthProbe>& health_probe() const { return health_probe_; }

 protected:
  using Batch = std::vector<const std::string*>;

  // connect() throws it if the peer answers, but refuses the connection.
  struct Declined : Error {
    using Error::Error;
  };
  // The reason that the peer gave when it closed the connection.
  struct Complaint {
    std::string text;                 // empty if it gave none
    std::exception_ptr refusal = {};  // the error of an element, if the peer has refused one
  };

  // These functions throw boost::system::system_error if the connection was lost or cut.
  // connect() begins the protocol on a new channel().
  virtual boost::asio::awaitable<void> connect() = 0;
  virtual boost::asio::awaitable<void> write(Batch batch) = 0;
  // Reads and ignores incoming data until the connection is lost.
  virtual boost::asio::awaitable<void> read() = 0;
  virtual boost::asio::awaitable<void> say_goodbye() = 0;
  // Closes the connection immediately, so that the functions above return.
  virtual void cut();
  // Called once after each connection.
  virtual Complaint take_complaint() { return {}; }

  // Reports that all elements with a smaller number have arrived. Numbers start at 0 and continue over reconnections.
  void confirm(std::uint64_t number);
  std::uint64_t written() const { return first_ + written_; }
  const boost::asio::any_io_executor& executor() const { return executor_; }
  const Destination& destination() const { return destination_; }
  Channel& channel() const { return *channel_; }

 private:
  struct Outgoing {
    const std::string* text;
    Sent sent;
  };

  static boost::asio::awaitable<void> run(std::shared_ptr<Uplink> self);
  static boost::asio::awaitable<void> read_until_lost(std::shared_ptr<Uplink> self);
  boost::asio::awaitable<void> connect_in_time();
  boost::asio::awaitable<void> open_channel();
  boost::asio::awaitable<void> write_until_done();
  boost::asio::awaitable<void> let_elements_join();
  boost::asio::awaitable<void> write_some();
  boost::asio::awaitable<void> leave();
  boost::asio::awaitable<void> pause();
  void run_if_needed();
  void watch_for_stalls();
  void lost(const std::string& why, bool declined);
  void blame(std::exception_ptr refusal);
  void fail_if_replaced();
  void finish_first(std::exception_ptr error);
  std::size_t writable() const;
  bool is_done() const { return abandoned_ || (finished_ && outgoing_.empty()); }

  const boost::asio::any_io_executor executor_;
  const Destination destination_;
  const ReconnectOptions reconnect_;
  detail::Backoff backoff_;
  tcp::resolver resolver_;
  std::shared_ptr<Channel> channel_;  // of the latest attempt
  Wakeup wake_;                       // notified when there may be something to write
  boost::asio::steady_timer timer_;   // for connecting, closing and pauses
  std::deque<Outgoing> outgoing_;     // at most max_in_flight of the sink
  std::size_t written_ = 0;           // how many of them were written to this connection
  std::uint64_t first_ = 0;           // the number of the first of them
  std::uint64_t first_here_ = 0;      // the number of the first element of this connection
  std::uint64_t suspects_end_ = 0;    // elements with a smaller number are written one at a time
  std::string told_;                  // the reason in the last notice
  std::exception_ptr lost_;           // why the connection was lost
  bool running_ = false;
  bool cut_ = false;
  bool reading_ = false;
  bool writing_ = false;
  bool leaving_ = false;
  bool outage_ = false;  // whether a notice was sent about the lost connection
  bool finished_ = false;
  bool abandoned_ = false;
  const std::shared_ptr<std::atomic<bool>> is_connected_ = std::make_shared<std::atomic<bool>>(false);
  const std::shared_ptr<detail::HealthProbe> health_probe_;
  connectors::StallWatch stalls_;
  boost::asio::steady_timer ticker_{executor_};  // while it is running
};

}  // namespace penstock::net
