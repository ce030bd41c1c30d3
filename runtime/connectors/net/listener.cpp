#include "runtime/connectors/net/listener.hpp"

#include <fcntl.h>
#include <netinet/tcp.h>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <chrono>
#include <sstream>
#include <utility>

#include "penstock/error.hpp"
#include "penstock/log.hpp"

namespace penstock::net {
namespace {

using boost::system::error_code;

constexpr auto kPauseAfterFailure = std::chrono::milliseconds{100};
constexpr auto kFinishTimeout = std::chrono::seconds{1};  // for peers to close their connections
constexpr int kWarningsPerMinute = 10;

// Otherwise a child process would inherit the socket and keep the port or the connection open.
void close_on_exec(int descriptor) { fcntl(descriptor, F_SETFD, FD_CLOEXEC); }

}  // namespace

std::string text_of(const tcp::endpoint& endpoint) {
  std::ostringstream text;
  text << endpoint;
  return text.str();
}

void set_up(tcp::socket& socket) {
  close_on_exec(socket.native_handle());
  using Option = boost::asio::detail::socket_option::integer<IPPROTO_TCP, TCP_KEEPIDLE>;
  using Interval = boost::asio::detail::socket_option::integer<IPPROTO_TCP, TCP_KEEPINTVL>;
  using Count = boost::asio::detail::socket_option::integer<IPPROTO_TCP, TCP_KEEPCNT>;
  error_code ignored;  // the peer may have disconnected
  socket.set_option(tcp::socket::keep_alive(true), ignored);
  socket.set_option(Option(60), ignored);
  socket.set_option(Interval(10), ignored);
  socket.set_option(Count(6), ignored);
  socket.set_option(tcp::no_delay(true), ignored);
}

void check(const ListenOptions& options) {
  error_code error;
  boost::asio::ip::make_address(options.address, error);
  if (error) {
    throw Error(std::string(options.call) + "(): '" + options.address +
                "' is not an IP address: use 127.0.0.1 for this machine only, or 0.0.0.0 or :: for all addresses");
  }
  options.max_connections.at_least(1, std::string(options.call) + "(): max_connections");
}

Listener::Listener(const boost::asio::any_io_executor& executor, ListenOptions options,
                   std::shared_ptr<connectors::TlsContext> tls, Make make, Report report)
    : options_(std::move(options)),
      tls_(std::move(tls)),
      make_(std::move(make)),
      report_(std::move(report)),
      acceptor_(executor),
      pause_(executor),
      deadline_(executor),
      next_check_(executor) {}

std::uint16_t Listener::open() {
  const tcp::endpoint endpoint(boost::asio::ip::make_address(options_.address), options_.port);
  error_code error;
  acceptor_.open(endpoint.protocol(), error);
  if (!error) close_on_exec(acceptor_.native_handle());
  // Otherwise a restarted program could not listen until the old connections have timed out.
  if (!error) acceptor_.set_option(tcp::acceptor::reuse_address(true), error);
  if (!error) acceptor_.bind(endpoint, error);
  if (!error) acceptor_.listen(tcp::acceptor::max_listen_connections, error);
  if (error) {
    throw Error(std::string(options_.call) + "(): cannot listen on " + text_of(endpoint) + ": " + error.message() +
                (error == boost::asio::error::address_in_use ? "; choose another port, or 0 for any" : ""));
  }
  accept();
  if (tls_ && tls_->settings().verifies) check_clients_later();
  return acceptor_.local_endpoint().port();
}

void Listener::check_clients_later() {
  next_check_.expires_after(kFinishTimeout);
  next_check_.async_wait([self = shared_from_this()](error_code) {
    if (self->state_ != State::kListening) return;
    if (!self->connections_.empty()) self->check_clients();
    self->check_clients_later();
  });
}

// Ends a connection in the same way as stop(), so that a client with a renewed certificate loses nothing.
void Listener::check_clients() {
  const connectors::SslContext current = tls_->current();
  for (auto& [connection, client] : connections_) {
    if (client.is_distrusted) {
      connection->stop_waiting();
    } else if (const std::string why = client.channel->distrust(current.get()); !why.empty()) {
      client.is_distrusted = true;
      warn(client.peer, why);
      connection->finish();
    }
  }
}

void Listener::close() {
  state_ = State::kClosed;
  done_ = nullptr;
  deadline_.cancel();
  next_check_.cancel();
  error_code ignored;
  acceptor_.close(ignored);
  pause_.cancel();
  for (const auto& [connection, client] : std::exchange(connections_, {})) connection->close();
}

void Listener::finish(std::function<void()> done) {
  if (state_ != State::kListening) return;
  accept_backlog();
  state_ = State::kFinishing;
  done_ = std::move(done);
  error_code ignored;
  acceptor_.close(ignored);
  pause_.cancel();
  for (const auto& [connection, client] : connections_) connection->finish();
  deadline_.expires_after(kFinishTimeout);
  deadline_.async_wait([self = shared_from_this()](error_code) {
    if (self->state_ != State::kFinishing) return;
    self->state_ = State::kOverdue;
    for (const auto& [connection, client] : self->connections_) connection->stop_waiting();
  });
  tell_if_done();
}

// The operating system has accepted these connections and their first data, so their peers consider it sent.
void Listener::accept_backlog() {
  error_code error;
  acceptor_.non_blocking(true, error);
  for (int i = 0; i < tcp::acceptor::max_listen_connections && !error; ++i) {
    tcp::socket socket(acceptor_.get_executor());
    acceptor_.accept(socket, error);
    if (!error) serve(std::move(socket));
    if (error == boost::asio::error::connection_aborted) error.clear();
  }
}

void Listener::tell_if_done() {
  if (done_ && connections_.empty() && !accepting_) std::exchange(done_, nullptr)();
}

void Listener::accept() {
  if (accepting_ || !acceptor_.is_open() || connections_.size() >= options_.max_connections) return;
  accepting_ = true;
  acceptor_.async_accept([self = shared_from_this()](error_code error, tcp::socket socket) {
    self->accepting_ = false;
    self->accepted(error, std::move(socket));
  });
}

void Listener::accepted(error_code error, tcp::socket socket) {
  if (state_ != State::kListening) {
    if (!error && state_ != State::kClosed) serve(std::move(socket));
    return tell_if_done();
  }
  if (error && error != boost::asio::error::connection_aborted) {
    const bool first = !std::exchange(failing_, true);
    if (first) {
      report_(std::make_exception_ptr(Error(
          std::string(options_.call) + "(): cannot accept a connection now: " + error.message() + "; trying again")));
    }
    return accept_after_a_pause();
  }
  failing_ = false;
  if (!error) serve(std::move(socket));
  accept();
}

void Listener::accept_after_a_pause() {
  pause_.expires_after(kPauseAfterFailure);
  pause_.async_wait([self = shared_from_this()](error_code) { self->accept(); });
}

void Listener::serve(tcp::socket socket) {
  error_code error;
  const auto peer = socket.remote_endpoint(error);
  if (error) return;  // the peer has disconnected
  set_up(socket);
  auto channel = std::make_shared<Channel>(std::move(socket), Channel::Role::server, tls_);
  auto connection = make_(channel, text_of(peer));
  connections_.emplace(connection, Client{channel, text_of(peer)});
  if (state_ != State::kListening) connection->finish();
  if (state_ == State::kOverdue) connection->stop_waiting();
  boost::asio::co_spawn(acceptor_.get_executor(),
                        run(shared_from_this(), std::move(connection), std::move(channel), text_of(peer)),
                        boost::asio::detached);
}

boost::asio::awaitable<void> Listener::run(std::shared_ptr<Listener> self, std::shared_ptr<Connection> connection,
                                           std::shared_ptr<Channel> channel, std::string peer) {
  try {
    if (channel->uses_tls()) channel->expires_after(self->options_.tls.handshake_timeout);
    co_await channel->shake_hands();
    channel->expires_never();
    co_await connection->serve();
  } catch (const boost::system::system_error&) {
  } catch (...) {
    self->report_(std::current_exception());
  }
  if (self->connections_.erase(connection) == 0) co_return;  // close() closes it
  if (const std::string problem = channel->problem(); !problem.empty()) self->warn(peer, problem);
  connection->close();
  self->accept();
  self->tell_if_done();
}

// Not an error of the source, because then any stranger could make drain() throw.
void Listener::warn(const std::string& peer, const std::string& problem) {
  if (minute_.allows(std::chrono::steady_clock::now())) warnings_ = 0;
  if (warnings_ == kWarningsPerMinute) return;
  const bool is_last = ++warnings_ == kWarningsPerMinute;
  detail::log(LogLevel::kWarning, std::string(options_.call) + "()",
              "closed the connection of " + peer + ": " + problem +
                  (is_last ? " (further warnings in this minute are not logged)" : ""));
}

}  // namespace penstock::net
