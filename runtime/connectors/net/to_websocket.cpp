#include "penstock/connectors/to_websocket.hpp"

#include "penstock/detail/utf8.hpp"
#include "runtime/connectors/net/listener.hpp"
#include "runtime/connectors/net/uplink_sink.hpp"
#include "runtime/connectors/net/websocket_pong.hpp"

#include <algorithm>
#include <array>
#include <boost/asio/connect.hpp>
#include <boost/asio/post.hpp>
#include <boost/beast/websocket.hpp>
#include <boost/system/system_error.hpp>
#include <charconv>
#include <optional>
#include <string_view>
#include <utility>

namespace penstock {
namespace {

namespace beast = boost::beast;
namespace websocket = beast::websocket;
using boost::asio::use_awaitable;
using net::tcp;

constexpr auto kClientHandshake = std::chrono::seconds{5};

struct Address {
  std::string subject;  // begins the notices
  std::string host;
  std::string port;
  std::string path;
};

// Returns nothing if the text is not a number.
std::optional<std::uint64_t> number_in(std::string_view text) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

// A socket on which only a read reports that the peer has closed the connection. After a failed write, Beast would not
// read the close frame that says why.
class ReadToEndSocket : public tcp::socket {
 public:
  explicit ReadToEndSocket(const boost::asio::any_io_executor& executor) : tcp::socket(executor) {}

  template <class Buffers, class Handler>
  void async_write_some(const Buffers& buffers, Handler&& handler) {
    auto written = [this, all = boost::asio::buffer_size(buffers), handler = std::forward<Handler>(handler)](
                       boost::system::error_code error, std::size_t bytes) mutable {
      if (error != boost::asio::error::broken_pipe && error != boost::asio::error::connection_reset) {
        return handler(error, bytes);
      }
      broken_ = true;
      handler(boost::system::error_code(), all);
    };
    if (!broken_) return tcp::socket::async_write_some(buffers, std::move(written));
    // After a failed write, Asio would wait for an event of the socket that never comes.
    boost::asio::post(get_executor(),
                      [written = std::move(written)]() mutable { written(boost::asio::error::broken_pipe, 0); });
  }

  template <class Handler>
  friend void async_teardown(beast::role_type role, ReadToEndSocket& socket, Handler&& handler) {
    websocket::async_teardown(role, static_cast<tcp::socket&>(socket), std::forward<Handler>(handler));
  }

 private:
  bool broken_ = false;
};

// Returns "code 1009" and the server's reason, in printable ASCII.
std::string close_text(const websocket::close_reason& close) {
  std::string reason(close.reason.data(), close.reason.size());
  std::replace_if(
      reason.begin(), reason.end(), [](char c) { return c < ' ' || c > '~'; }, '?');
  return "code " + std::to_string(close.code) + (reason.empty() ? "" : ", '" + reason + "'");
}

// Returns the error of an element if the code says that the server has refused a message: RFC 6455, section 7.4.1.
std::exception_ptr refusal_in(const websocket::close_reason& close) {
  const std::string text = "to_websocket(): the server refused the element with close " + close_text(close);
  switch (close.code) {
    case websocket::close_code::too_big:
      return std::make_exception_ptr(Error(text + ": it is too large"));
    case websocket::close_code::bad_payload:
      return std::make_exception_ptr(Error(text + ": its content is invalid"));
    case websocket::close_code::unknown_data:
      return std::make_exception_ptr(
          Unavailable(text + ": it does not accept this type of message; see ToWebsocketOptions::binary"));
    default:
      return nullptr;
  }
}

class WebsocketUplink : public net::Uplink {
 public:
  WebsocketUplink(const boost::asio::any_io_executor& executor, Address address, const ToWebsocketOptions& options)
      : Uplink(executor, address.subject, options.reconnect),
        address_(std::move(address)),
        binary_(options.binary),
        resolver_(executor) {}

  // A server would close the connection because of such an element, and again after each reconnection.
  void check(const std::string& text) const override {
    if (binary_ || detail::is_utf8(text)) return;
    throw Error(
        "to_websocket(): the element is not valid UTF-8, as text messages must be; set "
        "ToWebsocketOptions::binary to send any bytes");
  }

 protected:
  boost::asio::awaitable<void> connect() override {
    cut_ = false;
    largest_ = 0;
    stream_.emplace(executor());
    const auto endpoints = co_await resolver_.async_resolve(address_.host, address_.port, use_awaitable);
    if (cut_) throw boost::system::system_error(boost::asio::error::operation_aborted);
    tcp::socket& socket = stream_->next_layer();
    co_await boost::asio::async_connect(socket, endpoints, use_awaitable);
    net::set_up(socket);
    stream_->set_option(websocket::stream_base::timeout{kClientHandshake, websocket::stream_base::none(), false});
    stream_->binary(binary_);
    stream_->read_message_max(0);  // no limit, because messages are read in pieces and dropped
    stream_->control_callback([this](websocket::frame_type type, beast::string_view payload) {
      if (type == websocket::frame_type::pong) pong({payload.data(), payload.size()});
      if (type == websocket::frame_type::close) closed(stream_->reason());
    });
    stream_->set_option(websocket::stream_base::decorator(
        [](websocket::request_type& request) { request.set(net::kPongHeader, net::kPongAfterDelivery); }));
    const bool is_v6 = address_.host.find(':') != std::string::npos;
    const std::string host = is_v6 ? "[" + address_.host + "]" : address_.host;
    websocket::response_type response;
    boost::system::error_code error;
    co_await stream_->async_handshake(response, host + ":" + address_.port, address_.path, net::into(error));
    if (error == websocket::error::upgrade_declined) {
      throw Declined("the server answered the handshake with HTTP status " + std::to_string(response.result_int()));
    }
    if (error) throw boost::system::system_error(error);
  }

  boost::asio::awaitable<void> write(Batch batch) override {
    const auto first = written() - batch.size();
    for (std::size_t i = 0; i < batch.size(); ++i) {
      // If this element is too large for the server, those before it need not be sent again.
      if (i > 0 && batch[i]->size() > largest_) co_await ping(first + i);
      largest_ = std::max(largest_, batch[i]->size());
      in_message_ = true;
      co_await stream_->async_write(boost::asio::buffer(*batch[i]), use_awaitable);
      in_message_ = false;
    }
    co_await ping(first + batch.size());
  }

  boost::asio::awaitable<void> read() override {
    std::array<char, 4096> bytes;
    for (;;) co_await stream_->async_read_some(boost::asio::buffer(bytes), use_awaitable);
  }

  boost::asio::awaitable<void> say_goodbye() override {
    co_await stream_->async_close(websocket::close_code::normal, use_awaitable);
  }

  void cut() override {
    cut_ = true;
    in_message_ = false;
    resolver_.cancel();
    boost::system::error_code ignored;
    if (stream_) stream_->next_layer().close(ignored);
  }

  Complaint take_complaint() override { return std::exchange(complaint_, {}); }

 private:
  // The pong confirms the elements with a smaller number.
  boost::asio::awaitable<void> ping(std::uint64_t number) {
    const websocket::ping_data payload(std::to_string(number));
    co_await stream_->async_ping(payload, use_awaitable);
  }

  void closed(const websocket::close_reason& close) {
    complaint_ = {"the server closed it with " + close_text(close), refusal_in(close)};
    if (complaint_.refusal && in_message_) cut();  // the server may never read the rest
  }

  // Posted, because confirm() can run other nodes, which must not happen inside of a read.
  void pong(std::string_view payload) {
    const auto number = number_in(payload);
    if (!number) return;  // not an answer to our ping
    boost::asio::post(executor(), [self = shared_from_this(), this, number] { confirm(*number); });
  }

  const Address address_;
  const bool binary_;
  tcp::resolver resolver_;
  std::optional<websocket::stream<ReadToEndSocket, false>> stream_;  // false: without compression
  Complaint complaint_;
  std::size_t largest_ = 0;  // the size of the largest element of this connection
  bool in_message_ = false;
  bool cut_ = false;
};

[[noreturn]] void throw_bad_uri(const std::string& uri, const std::string& why) {
  throw Error("to_websocket(): '" + uri + "' " + why + "; it must have the form ws://host:port/path");
}

}  // namespace

ToWebsocket::ToWebsocket(std::string uri, ToWebsocketOptions options)
    : uri_(std::move(uri)), options_(std::move(options)) {
  if (options_.window) options_.max_in_flight = *options_.window;
  constexpr std::string_view kScheme = "ws://";
  std::string_view rest = uri_;
  if (rest.substr(0, 6) == "wss://") throw_bad_uri(uri_, "needs TLS, which is not supported");
  if (rest.substr(0, kScheme.size()) != kScheme) throw_bad_uri(uri_, "does not begin with ws://");
  rest.remove_prefix(kScheme.size());
  const auto slash = std::min(rest.find_first_of("/?"), rest.size());
  path_ = rest.substr(slash);
  if (path_.empty() || path_.front() != '/') path_.insert(0, "/");
  rest = rest.substr(0, slash);
  const bool is_v6 = !rest.empty() && rest.front() == '[';
  const auto bracket = is_v6 ? rest.find(']') : 0;
  if (bracket == std::string_view::npos) throw_bad_uri(uri_, "has no ] after its address");
  const auto colon = std::min(rest.find(':', bracket), rest.size());
  host_ = is_v6 ? rest.substr(1, bracket - 1) : rest.substr(0, colon);
  port_ = colon < rest.size() ? rest.substr(colon + 1) : "80";
  if (host_.empty()) throw_bad_uri(uri_, "has no host");
  const auto number = number_in(port_).value_or(0);
  if (number == 0 || number > 65535) throw_bad_uri(uri_, "has an invalid port");
  net::check_sink("to_websocket", options_.max_in_flight, options_.reconnect);
}

Sink ToWebsocket::attach(const Stream<std::string>& stream) const {
  return stream.attach_sink<net::UplinkSink>(
      "to_websocket", options_.max_in_flight,
      [address = Address{"to_websocket(" + uri_ + ")", host_, port_, path_}, options = options_](const auto& executor) {
        return std::make_shared<WebsocketUplink>(executor, address, options);
      });
}

}  // namespace penstock
