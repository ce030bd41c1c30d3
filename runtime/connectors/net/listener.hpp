// The protocol-independent part of a server: listens on a port and keeps the connections.
//
// Each connection puts its data into the Mailbox of the source, and reads on when the source has emitted that. The
// connection of a sink is an Uplink. Both use a Channel, whose TlsContext reloads certificates when they change.
#pragma once

#include "penstock/detail/warning_limit.hpp"
#include "runtime/connectors/net/channel.hpp"

#include <boost/asio/awaitable.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "penstock/size.hpp"

namespace penstock::net {

// One connection of a server. Use it on the loop's thread only.
class Connection {
 public:
  virtual ~Connection() = default;
  // Runs until the peer or close() closes the connection. Network errors that it throws are not reported, because
  // clients may disconnect at any time.
  virtual boost::asio::awaitable<void> serve() = 0;
  // Returns immediately. A closing handshake may continue in the background.
  virtual void close() = 0;
  // Asks the peer to stop sending. serve() returns when the peer has done so, and all its data has been delivered.
  virtual void finish() { close(); }
  // Follows finish() if the peer takes too long. Only the data that has already arrived is still read.
  virtual void stop_waiting() {}
};

struct ListenOptions {
  const char* call = "";  // begins error messages: "from_tcp"
  std::string address;
  std::uint16_t port = 0;
  Size max_connections = 0;
  std::function<void(std::uint16_t port)> on_listen;
  TlsServerOptions tls;
};

// Throws Error for invalid options.
void check(const ListenOptions& options);

// Accepts up to max_connections connections. Others wait in the backlog of the port. Use it on the loop's thread only.
class Listener : public std::enable_shared_from_this<Listener> {
 public:
  using Make = std::function<std::shared_ptr<Connection>(std::shared_ptr<Channel> channel, std::string peer)>;
  using Report = std::function<void(std::exception_ptr error)>;

  // `tls` is null for plain text.
  Listener(const boost::asio::any_io_executor& executor, ListenOptions options,
           std::shared_ptr<connectors::TlsContext> tls, Make make, Report report);

  // Returns the port. Throws Error if it cannot listen there.
  std::uint16_t open();
  // Closes the port and all connections.
  void close();
  // Closes the port and finishes all connections, including those in the backlog. Calls done() when they have ended.
  void finish(std::function<void()> done);

 private:
  enum class State { kListening, kFinishing, kOverdue, kClosed };
  struct Client {
    std::shared_ptr<Channel> channel;
    std::string peer;
    bool is_distrusted = false;
  };

  void check_clients_later();
  void check_clients();
  void accept_backlog();
  void tell_if_done();
  void accept();
  void accepted(boost::system::error_code error, tcp::socket socket);
  void serve(tcp::socket socket);
  void accept_after_a_pause();
  static boost::asio::awaitable<void> run(std::shared_ptr<Listener> self, std::shared_ptr<Connection> connection,
                                          std::shared_ptr<Channel> channel, std::string peer);
  void warn(const std::string& peer, const std::string& problem);

  const ListenOptions options_;
  const std::shared_ptr<connectors::TlsContext> tls_;
  Make make_;
  Report report_;
  tcp::acceptor acceptor_;
  boost::asio::steady_timer pause_;
  boost::asio::steady_timer deadline_;  // of finish()
  boost::asio::steady_timer next_check_;
  State state_ = State::kListening;
  std::function<void()> done_;
  bool accepting_ = false;
  bool failing_ = false;  // the last accept failed
  std::map<std::shared_ptr<Connection>, Client> connections_;
  detail::WarningLimit minute_{std::chrono::minutes{1}};  // in which the warnings are counted
  int warnings_ = 0;
};

// Returns "127.0.0.1:8080" or "[::1]:8080".
std::string text_of(const tcp::endpoint& endpoint);

// Sets the options of a connection: child processes do not inherit it, small packets are sent immediately, and
// keep-alive probes detect a peer that disappeared within about two minutes.
void set_up(tcp::socket& socket);

}  // namespace penstock::net
