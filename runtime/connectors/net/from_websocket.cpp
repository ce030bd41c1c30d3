#include "penstock/connectors/from_websocket.hpp"

#include "runtime/connectors/net/reading_connection.hpp"
#include "runtime/connectors/net/websocket_pong.hpp"

#include <array>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/core/tcp_stream.hpp>
#include <boost/beast/http.hpp>
#include <boost/beast/websocket.hpp>
#include <utility>

namespace penstock {
namespace {

namespace beast = boost::beast;
namespace http = beast::http;
namespace websocket = beast::websocket;
using boost::system::error_code;
using net::tcp;

constexpr auto kServerHandshake = std::chrono::seconds{5};

class MessageConnection : public net::ReadingConnection {
 public:
  MessageConnection(tcp::socket socket, const std::string& peer, std::size_t max_bytes, std::size_t ahead,
                    net::Post<std::string> post)
      : ReadingConnection(socket.get_executor(), "from_websocket(): " + peer, std::move(post)),
        socket_(std::move(socket)),
        max_bytes_(max_bytes),
        ahead_(ahead) {}

 private:
  // Reads ahead of the stream, because a ping can only be answered after the messages before it were read.
  boost::asio::awaitable<void> read() override {
    co_await shake_hands();
    if (finishing()) say_goodbye();
    for (bool more = true; more;) {
      beast::flat_buffer buffer;
      error_code error;
      co_await stream_.async_read(buffer, net::into(error));
      if (error) co_return too_big(error);
      const auto bytes = buffer.cdata();
      std::string message(static_cast<const char*>(bytes.data()), bytes.size());
      buffer = {};
      more = co_await keep(std::move(message), ahead_);
    }
  }

  void unpack(std::string piece, Letter& letter) override { letter.values.push_back(std::move(piece)); }

  // Writes the close frame itself, because async_close() would discard the messages before the client's answer.
  void say_goodbye() override {
    if (!requested_) return socket_.close();
    if (!stream_.is_open() || std::exchange(closing_, true)) return;
    constexpr std::array<unsigned char, 4> kGoingAway = {0x88, 0x02, 0x03, 0xE9};  // RFC 6455, 5.5.1, with code 1001
    error_code ignored;
    socket().non_blocking(true, ignored);
    socket().write_some(boost::asio::buffer(kGoingAway), ignored);
    // Beast would answer the client's close frame with a second one.
    stream_.control_callback([this](websocket::frame_type type, beast::string_view) {
      if (type == websocket::frame_type::close) stop_waiting();
    });
  }

  void hang_up() override {
    if (!stream_.is_open() || std::exchange(closing_, true)) return socket_.close();
    stream_.async_close(websocket::close_code::going_away,
                        [this, self = shared_from_this()](error_code) { socket_.close(); });
  }

  tcp::socket& socket() override { return socket_.socket(); }
  bool peer_resends() const override { return resends_; }

  boost::asio::awaitable<void> shake_hands() {
    socket_.expires_after(kServerHandshake);
    beast::flat_buffer buffer;
    http::request<http::empty_body> request;
    co_await http::async_read(socket_, buffer, request, boost::asio::use_awaitable);
    socket_.expires_never();
    requested_ = true;
    // The to_websocket() of earlier releases has no header of its own.
    resends_ = request[net::kPongHeader] == net::kPongAfterDelivery;
    if (resends_ || request[http::field::user_agent].starts_with("Boost.Beast")) ahead_ = 0;
    // No idle timeout: while the stream is slow, nothing is read, and the peer would seem to be disconnected.
    stream_.set_option(websocket::stream_base::timeout{kServerHandshake, websocket::stream_base::none(), false});
    stream_.read_message_max(max_bytes_);
    co_await stream_.async_accept(request, boost::asio::use_awaitable);
  }

  void too_big(error_code error) {
    if (error != websocket::error::message_too_big) return;
    post().report(std::make_exception_ptr(Error(subject() + " sent a message of more than max_message_bytes (" +
                                                std::to_string(max_bytes_) + "); its connection was closed")));
  }

  beast::tcp_stream socket_;
  // A WebSocket compiles much faster on a plain socket and without compression.
  websocket::stream<tcp::socket&, false> stream_{socket_.socket()};
  const std::size_t max_bytes_;
  std::size_t ahead_;
  bool requested_ = false;  // whether the request of the handshake was read
  bool resends_ = false;
  bool closing_ = false;
};

}  // namespace

Source<std::string> from_websocket(std::uint16_t port, WebsocketServerOptions options) {
  options.max_message_bytes.at_least(1, "from_websocket(): max_message_bytes");
  options.max_waiting_bytes.at_least(0, "from_websocket(): max_waiting_bytes");
  net::ListenOptions listen{"from_websocket", options.address, port, options.max_connections, options.on_listen};
  return net::make_server_source<std::string>(
      std::move(listen), options.loop, net::AtStop::kDeliver,
      [max_bytes = options.max_message_bytes, ahead = options.max_waiting_bytes](
          tcp::socket socket, const std::string& peer, net::Post<std::string> post) {
        return std::make_shared<MessageConnection>(std::move(socket), peer, max_bytes, ahead, std::move(post));
      });
}

}  // namespace penstock
