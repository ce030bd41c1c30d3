#include "penstock/connectors/from_tcp.hpp"

#include "runtime/connectors/net/reading_connection.hpp"

#include <array>
#include <utility>

#include "penstock/detail/sources/line_splitter.hpp"

namespace penstock {
namespace {

class LineConnection : public net::ReadingConnection {
 public:
  LineConnection(std::shared_ptr<net::Channel> channel, const std::string& peer, const FromTcpOptions& options,
                 net::Post<std::string> post)
      : ReadingConnection(std::move(channel), "from_tcp(): " + peer, std::move(post)),
        lines_(subject(), options.delimiter, options.max_line_bytes) {}

 private:
  boost::asio::awaitable<void> read() override {
    for (bool more = true; more;) {
      std::size_t bytes = 0;
      if (finishing()) {  // does not wait for the loop, which may be busy
        boost::system::error_code error;
        bytes = channel().read_now(boost::asio::buffer(bytes_), error);
        if (error && error != boost::asio::error::would_block) co_return;
      }
      if (bytes == 0)
        bytes = co_await channel().async_read_some(boost::asio::buffer(bytes_), boost::asio::use_awaitable);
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

  void say_goodbye() override { channel().end_writing(); }
  void hang_up() override { channel().close(); }

  std::array<char, 16 * 1024> bytes_;
  detail::LineSplitter lines_;
};

}  // namespace

Source<std::string> from_tcp(std::uint16_t port, FromTcpOptions options) {
  const detail::LineSplitter checked("from_tcp()", options.delimiter, options.max_line_bytes);
  net::ListenOptions listen{"from_tcp", options.address, port, options.max_connections, options.on_listen, options.tls};
  const LoopRef loop = std::exchange(options.loop, {});
  return net::make_server_source<std::string>(
      std::move(listen), loop, net::AtStop::kDeliver,
      [options = std::move(options)](std::shared_ptr<net::Channel> channel, const std::string& peer,
                                     net::Post<std::string> post) {
        return std::make_shared<LineConnection>(std::move(channel), peer, options, std::move(post));
      });
}

}  // namespace penstock
