// A blocking TCP connection with optional TLS and a deadline, through which the program `penstock` reads a dashboard.
#include "scheduler/cli/connection.hpp"

#include <unistd.h>

#include <array>
#include <asio.hpp>
#include <asio/ssl.hpp>
#include <chrono>
#include <optional>
#include <system_error>
#include <thread>
#include <utility>

#include "proto/access/certificate.hpp"
#include "proto/access/openssl.hpp"
#include "proto/access/peer_user.hpp"

namespace penstock::cli {
namespace {

// All calls on one connection share this time.
constexpr std::chrono::seconds kAnswerTimeout{10};

// Returns whether the server has a valid certificate of a scheduler from this authority. Its host name does not matter.
bool is_scheduler(SSL* session, const std::string& authority) {
  const STACK_OF(X509)* const chain = SSL_get_peer_cert_chain(session);
  const proto_access::BioPtr memory(BIO_new(BIO_s_mem()));
  for (int i = 0; i < sk_X509_num(chain); ++i) PEM_write_bio_X509(memory.get(), sk_X509_value(chain, i));
  std::string pem(BIO_ctrl_pending(memory.get()), '\0');
  BIO_read(memory.get(), pem.data(), static_cast<int>(pem.size()));
  const auto holder = proto_access::verify(pem, authority, proto_access::Use::kListens);
  return holder.ok() && holder->role == proto_access::Role::kScheduler &&
         proto_access::check_dates(*holder, proto_access::wall_now(), "this machine").ok();
}

}  // namespace

// Keeps Asio out of the header. Its operations are asynchronous only so that they can have a deadline.
struct Connection::State {
  // Calls start(handler), and waits for the handler.
  template <class Start>
  void run(Start start) {
    if (error) return;
    // This error stays if the handler does not run before the deadline.
    error = asio::error::timed_out;
    start([this](std::error_code result, auto&&... /*more*/) { error = result; });
    context.restart();
    context.run_until(deadline);
  }

  std::string host;
  std::chrono::steady_clock::time_point deadline = std::chrono::steady_clock::now() + kAnswerTimeout;
  std::error_code error;
  // If the server's certificate was rejected, this text says why.
  std::string distrust;
  std::array<char, 16 << 10> bytes{};
  asio::io_context context{1};
  asio::ip::tcp::socket socket{context};
  std::optional<asio::ssl::context> settings;
  std::optional<asio::ssl::stream<asio::ip::tcp::socket&>> tls;
};

Connection::Connection(std::string host, const std::string& port) : state_(std::make_unique<State>()) {
  state_->host = std::move(host);
  const auto found = asio::ip::tcp::resolver(state_->context).resolve(state_->host, port, state_->error);
  state_->run([&](auto done) { asio::async_connect(state_->socket, found, done); });
}

Connection::~Connection() = default;

bool Connection::start_tls(const std::string& authority) {
  State& state = *state_;
  asio::ssl::context& settings = state.settings.emplace(asio::ssl::context::tls_client);
  SSL_CTX_set_min_proto_version(settings.native_handle(), TLS1_2_VERSION);
  SSL_CTX_set_default_verify_paths(settings.native_handle());
  auto& tls = state.tls.emplace(state.socket, settings);
  SSL* const session = tls.native_handle();
  // The call fails if the host is no IP address. OpenSSL then checks it as a name, and sends that name to the server.
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(session), state.host.c_str()) != 1) {
    SSL_set1_host(session, state.host.c_str());
    SSL_ctrl(session, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, state.host.data());
  }
  // The handshake continues with any certificate, because there are two ways to trust it.
  state.run([&](auto done) { tls.async_handshake(asio::ssl::stream_base::client, done); });
  if (state.error) return false;
  const long verdict = SSL_get_verify_result(session);
  if (SSL_get_peer_cert_chain(session) != nullptr && (verdict == X509_V_OK || is_scheduler(session, authority)))
    return true;
  state.error = asio::error::access_denied;
  state.distrust = std::string("its certificate is not trusted: ") + X509_verify_cert_error_string(verdict) +
                   (authority.empty() ? ". Name an access file of this cluster with --access"
                                      : ". For a proxy, name its authority in SSL_CERT_FILE");
  return false;
}

bool Connection::is_of_another_user() {
  // The kernel tells the user only after the server has accepted the connection.
  while (!state_->error) {
    const auto user = proto_access::user_of_peer(state_->socket.native_handle());
    if (!absl::IsUnavailable(user.status())) return user.ok() && *user != geteuid() && *user != 0;
    std::this_thread::sleep_for(std::chrono::milliseconds{1});
    if (std::chrono::steady_clock::now() >= state_->deadline) state_->error = asio::error::timed_out;
  }
  return false;
}

void Connection::write(const std::string& bytes) {
  State& state = *state_;
  state.run([&](auto done) {
    if (state.tls) {
      asio::async_write(*state.tls, asio::buffer(bytes), done);
    } else {
      asio::async_write(state.socket, asio::buffer(bytes), done);
    }
  });
}

std::string Connection::read() {
  State& state = *state_;
  std::size_t size = 0;
  state.run([&](auto done) {
    const auto counted = [&size, done](std::error_code error, std::size_t bytes) {
      size = bytes;
      done(error);
    };
    if (state.tls) {
      state.tls->async_read_some(asio::buffer(state.bytes), counted);
    } else {
      state.socket.async_read_some(asio::buffer(state.bytes), counted);
    }
  });
  return {state.bytes.data(), size};
}

std::string Connection::error() const {
  if (!state_->distrust.empty()) return state_->distrust;
  return state_->error ? state_->error.message() : "";
}

bool Connection::has_ended() const {
  return state_->error == asio::error::eof || state_->error == asio::ssl::error::stream_truncated;
}

}  // namespace penstock::cli
