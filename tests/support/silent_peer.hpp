// A connection that begins like that of a gRPC client, and then sends nothing more.
#pragma once

#include <poll.h>

#include <array>
#include <asio.hpp>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <system_error>

#include "tests/support/deadline.hpp"

namespace penstock {

class SilentPeer {
 public:
  // The first bytes of HTTP/2, and a SETTINGS frame (type 4) without settings.
  static constexpr std::string_view kPlain{"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0", 33};
  // The beginning of a TLS record of 257 bytes.
  static constexpr std::string_view kTls = "\x16\x03\x01\x01\x01";

  SilentPeer(const std::string& host, std::uint16_t port, std::string_view greeting = kPlain) {
    socket_.connect({asio::ip::make_address(host), port});
    asio::write(socket_, asio::buffer(greeting));
  }

  // Waits until the server has closed the connection. Returns false after kDeadline.
  bool is_closed() {
    std::array<char, 1000> answer;
    std::error_code error;
    while (!error) {
      pollfd wanted{socket_.native_handle(), POLLIN, 0};
      if (poll(&wanted, 1, static_cast<int>(std::chrono::milliseconds(kDeadline).count())) <= 0) return false;
      socket_.read_some(asio::buffer(answer), error);
    }
    return true;
  }

 private:
  asio::io_context context_;
  asio::ip::tcp::socket socket_{context_};
};

}  // namespace penstock
