#include "penstock/connectors/from_tcp.hpp"

#include "runtime/connectors/net/reading_connection.hpp"

#include <array>
#include <utility>

#include "penstock/detail/sources/line_splitter.hpp"

namespace penstock {
namespace {

using net::tcp;

class LineConnection : public net::ReadingConnection {
 public:
  LineConnection(tcp::socket socket, const std::string& peer, const FromTcpOptions& options,
                 net::Post<std::string> post)
      : ReadingConnection(socket.get_executor(), "from_tcp(): " + peer, std::move(post)),
        socket_(std::move(socket)),
        lines_(subject(), options.delimiter, options.max_line_bytes) {}

 private:
  boost::asio::awaitable<void> read() override {
    for (bool more = true; more;) {
      std::size_t bytes = 0;
      if (finishing() && socket_.available() > 0) {  // does not wait for the loop, which may be busy
        bytes = socket_.read_some(boost::asio::buffer(bytes_));
      } else {
        bytes = co_await socket_.async_read_some(boost::asio::buffer(bytes_), boost::asio::use_awaitable);
      }
      std::string piece(bytes_.data(), bytes);
      more = co_await keep(std::move(piece), 0);
    }
  }

  void unpack(std::string piece, Letter& letter) override {
    lines_.append(piece);
    for (;;) {
      try {
        auto line = lines_.next();
        if (!line) return;
        letter.values.push_back(std::move(*line));
      } catch (const Error&) {
        letter.errors.push_back(std::current_exception());
      }
    }
  }

  void say_goodbye() override {
    boost::system::error_code ignored;
    socket_.shutdown(tcp::socket::shutdown_send, ignored);
  }
  void hang_up() override {
    boost::system::error_code ignored;
    socket_.close(ignored);
  }
  tcp::socket& socket() override { return socket_; }

  tcp::socket socket_;
  std::array<char, 16 * 1024> bytes_;
  detail::LineSplitter lines_;
};

}  // namespace

Source<std::string> from_tcp(std::uint16_t port, FromTcpOptions options) {
  const detail::LineSplitter checked("from_tcp()", options.delimiter, options.max_line_bytes);
  net::ListenOptions listen{"from_tcp", options.address, port, options.max_connections, options.on_listen};
  const LoopRef loop = std::exchange(options.loop, {});
  return net::make_server_source<std::string>(
      std::move(listen), loop, net::AtStop::kDeliver,
      [options = std::move(options)](tcp::socket socket, const std::string& peer, net::Post<std::string> post) {
        return std::make_shared<LineConnection>(std::move(socket), peer, options, std::move(post));
      });
}

}  // namespace penstock
