// Gives the dashboard https. It accepts connections on the public port, decrypts them, and relays their bytes to the
// dashboard on loopback. Without TLS, it allows only health checks.
#include "scheduler/access/https_proxy.hpp"

#include <fcntl.h>

#include <array>
#include <asio.hpp>
#include <asio/ssl.hpp>
#include <functional>
#include <list>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>

#include "proto/limits.hpp"
#include "proto/warnings.hpp"
#include "scheduler/log.hpp"

namespace penstock::scheduler {
namespace {

using asio::ip::tcp;

// If the user has chosen no port, the proxy tries this many, from the default one upwards.
constexpr unsigned kPortsToTry = 101;
// Each connection with TLS begins with this byte.
constexpr char kTlsHandshake = 0x16;
// The answer to any other request without TLS.
constexpr std::string_view kUseHttps =
    "HTTP/1.1 400 Bad Request\r\nContent-Type: application/json\r\nConnection: close\r\n\r\n"
    "{\"error\":\"This dashboard uses https and needs a login. `penstock dashboard --access FILE` prints a link.\"}\n";

// This text replaces everything after the path of a health check without TLS.
constexpr std::string_view kRestOfHealthCheck = "HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";

using Buffer = std::array<char, 16 << 10>;

// Relays the bytes between one connection from outside and its own connection to the dashboard. Its pending operations
// own it, so it is destroyed when the last of them has ended. `outer_` leads to the browser and `inner_` to the
// dashboard. `up_` buffers the request, and `down_` the answer.
class Relay : public std::enable_shared_from_this<Relay> {
 public:
  Relay(tcp::socket socket, std::shared_ptr<asio::ssl::context> tls, const HttpsProxy::Options& options,
        proto_service::Warnings& warnings)
      : tls_(std::move(tls)),
        outer_(std::move(socket), *tls_),
        inner_(outer_.get_executor()),
        timer_(outer_.get_executor()),
        options_(options),
        warnings_(warnings) {}

  // Peeks at the first byte, which tells TLS from plain HTTP.
  void start() {
    extend();
    socket().async_receive(asio::buffer(up_, 1), tcp::socket::message_peek, then([this](std::size_t) {
                             uses_tls_ = up_.front() == kTlsHandshake;
                             if (uses_tls_) {
                               shake_hands();
                             } else {
                               read_plain_request();
                             }
                           }));
  }

  // Closes the connections, and logs the reason.
  void drop(std::string_view why) {
    std::error_code error;
    const tcp::endpoint from = socket().remote_endpoint(error);
    if (!error) {
      warnings_.warn(fmt::format("dropped a connection from {}: {}", from.address().to_string(), why),
                     std::chrono::steady_clock::now());
    }
    close();
  }

 private:
  tcp::socket& socket() { return outer_.next_layer(); }

  // Returns a handler that calls `next`, or closes both connections after an error.
  std::function<void(std::error_code, std::size_t)> then(std::function<void(std::size_t)> next) {
    return [self = shared_from_this(), next = std::move(next)](std::error_code error, std::size_t size) {
      if (error || !self->socket().is_open()) {
        self->close();
      } else {
        next(size);
      }
    };
  }

  void shake_hands() {
    outer_.async_handshake(asio::ssl::stream_base::server, [self = shared_from_this()](std::error_code error) {
      if (error) {
        self->drop("the TLS handshake failed: " + error.message());
      } else {
        self->connect(0);
      }
    });
  }

  // Handles a request without TLS, which may only be a health check. The relay forwards a fixed request in its place,
  // so that no other request can follow without TLS.
  void read_plain_request() {
    socket().async_read_some(
        asio::buffer(up_), then([this](std::size_t size) {
          const std::string_view request(up_.data(), size);
          for (const std::string_view health : {"GET /health ", "HEAD /health "}) {
            if (!request.starts_with(health)) continue;
            return connect(health.size() +
                           kRestOfHealthCheck.copy(up_.data() + health.size(), kRestOfHealthCheck.size()));
          }
          asio::async_write(socket(), asio::buffer(kUseHttps), then([this](std::size_t) { close(); }));
        }));
  }

  // Connects to the dashboard. `size` bytes of the request have been read already.
  void connect(std::size_t size) {
    is_relaying_ = true;
    inner_.async_connect({asio::ip::address_v4::loopback(), options_.dashboard_port},
                         [self = shared_from_this(), size](std::error_code error) {
                           if (error) return self->close();
                           self->inner_.set_option(tcp::no_delay(true), error);
                           self->forward_request(size);
                           self->forward_answer();
                         });
  }

  // Sends the first `size` bytes of `up_` to the dashboard, and reads more. Without TLS, further bytes are discarded.
  void forward_request(std::size_t size) {
    asio::async_write(inner_, asio::buffer(up_, size), then([this](std::size_t) {
                        const auto next = then([this](std::size_t more) { forward_request(uses_tls_ ? more : 0); });
                        if (uses_tls_) {
                          outer_.async_read_some(asio::buffer(up_), next);
                        } else {
                          socket().async_read_some(asio::buffer(up_), next);
                        }
                      }));
  }

  void forward_answer() {
    extend();
    inner_.async_read_some(asio::buffer(down_), then([this](std::size_t size) {
                             extend();
                             const auto next = then([this](std::size_t) { forward_answer(); });
                             if (uses_tls_) {
                               asio::async_write(outer_, asio::buffer(down_, size), next);
                             } else {
                               asio::async_write(socket(), asio::buffer(down_, size), next);
                             }
                           }));
  }

  // Restarts the timeout, after which the connection is closed.
  void extend() {
    timer_.expires_after(options_.timeout);
    timer_.async_wait([self = shared_from_this()](std::error_code cancelled) {
      if (cancelled) return;
      if (self->is_relaying_) {
        self->close();
      } else {
        self->drop("it did not finish the TLS handshake in time");
      }
    });
  }

  void close() {
    std::error_code ignored;
    socket().close(ignored);
    inner_.close(ignored);
    timer_.cancel();
  }

  const std::shared_ptr<asio::ssl::context> tls_;
  asio::ssl::stream<tcp::socket> outer_;
  tcp::socket inner_;
  asio::steady_timer timer_;
  const HttpsProxy::Options& options_;
  proto_service::Warnings& warnings_;
  Buffer up_{};
  Buffer down_{};
  bool uses_tls_ = false;
  // The relay has begun to connect to the dashboard. From then on, a timeout is normal and is not logged.
  bool is_relaying_ = false;
};

}  // namespace

// Accepts connections, and starts a Relay for each. Only its own thread uses it, except for construction, open() and
// destruction.
class HttpsProxy::Server {
 public:
  explicit Server(Options options) : options_(std::move(options)) {}
  ~Server() {
    context_.stop();
    if (thread_.joinable()) thread_.join();
  }
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  absl::Status open() {
    std::error_code error;
    const asio::ip::address address = asio::ip::make_address(options_.address, error);
    if (error) {
      return absl::InvalidArgumentError(
          fmt::format("--dashboard-address \"{}\" is not a numeric IP address", options_.address));
    }
    const std::uint16_t first = options_.port.value_or(proto_limits::kDefaultDashboardPort);
    error = listen({address, first});
    for (unsigned more = 1; !options_.port && error == asio::error::address_in_use && more < kPortsToTry; ++more) {
      error = listen({address, static_cast<std::uint16_t>(first + more)});
    }
    if (error) {
      return absl::UnavailableError(
          fmt::format("the dashboard cannot listen on {} port {}: {}. Check --dashboard-address and --dashboard-port",
                      options_.address, first, error.message()));
    }
    port = acceptor_.local_endpoint(error).port();
    accept();
    thread_ = std::thread([this] { context_.run(); });
    return absl::OkStatus();
  }

  std::uint16_t port = 0;

 private:
  std::error_code listen(const tcp::endpoint& endpoint) {
    std::error_code error;
    acceptor_.close(error);
    acceptor_.open(endpoint.protocol(), error);
    if (!error) acceptor_.set_option(tcp::acceptor::reuse_address(true), error);
    if (!error) acceptor_.bind(endpoint, error);
    if (!error) acceptor_.listen(asio::socket_base::max_listen_connections, error);
    if (!error) fcntl(acceptor_.native_handle(), F_SETFD, FD_CLOEXEC);
    return error;
  }

  // After an error, such as a lack of file descriptors, it pauses, so that it does not spin.
  void accept() {
    acceptor_.async_accept([this](std::error_code error, tcp::socket socket) {
      if (!error) error = welcome(std::move(socket));
      if (!error) return accept();
      warnings_.warn("cannot accept a connection: " + error.message(), std::chrono::steady_clock::now());
      pause_.expires_after(std::chrono::milliseconds(100));
      pause_.async_wait([this](std::error_code) { accept(); });
    });
  }

  // Starts a relay for a new connection. At the limit, it closes the oldest one first.
  std::error_code welcome(tcp::socket socket) {
    std::error_code ignored;
    socket.set_option(tcp::no_delay(true), ignored);
    relays_.remove_if([](const std::weak_ptr<Relay>& relay) { return relay.expired(); });
    if (relays_.size() >= options_.max_connections) {
      relays_.front().lock()->drop("there are too many connections, and this is the oldest");
      relays_.pop_front();
    }
    try {
      const auto relay = std::make_shared<Relay>(std::move(socket), current_tls(), options_, warnings_);
      relays_.push_back(relay);
      relay->start();
    } catch (const std::system_error& error) {
      return error.code();
    }
    return {};
  }

  // Returns the settings for TLS, and makes new ones if the certificate was renewed.
  std::shared_ptr<asio::ssl::context> current_tls() {
    std::shared_ptr<const proto_access::Access> access = options_.credentials.access();
    if (access == access_) return tls_;
    auto tls = std::make_shared<asio::ssl::context>(asio::ssl::context::tls_server);
    SSL_CTX_set_min_proto_version(tls->native_handle(), TLS1_2_VERSION);
    tls->use_certificate_chain(asio::buffer(access->certificate));
    tls->use_private_key(asio::buffer(access->key), asio::ssl::context::pem);
    access_ = std::move(access);
    return tls_ = std::move(tls);
  }

  const Options options_;
  proto_service::Warnings warnings_{log(), "dashboard"};
  asio::io_context context_{1};
  tcp::acceptor acceptor_{context_};
  asio::steady_timer pause_{context_};
  std::shared_ptr<const proto_access::Access> access_;  // `tls_` was made from this certificate and key.
  std::shared_ptr<asio::ssl::context> tls_;
  std::list<std::weak_ptr<Relay>> relays_;  // The oldest relay comes first.
  std::thread thread_;
};

absl::StatusOr<std::unique_ptr<HttpsProxy>> HttpsProxy::start(Options options) {
  auto server = std::make_unique<Server>(std::move(options));
  if (absl::Status status = server->open(); !status.ok()) return status;
  return std::unique_ptr<HttpsProxy>(new HttpsProxy(std::move(server)));
}

HttpsProxy::HttpsProxy(std::unique_ptr<Server> server) : server_(std::move(server)) {}
HttpsProxy::~HttpsProxy() = default;

std::uint16_t HttpsProxy::port() const { return server_->port; }

}  // namespace penstock::scheduler
