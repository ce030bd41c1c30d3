// to_tcp(host, port): a sink that sends each element as a line over a TCP connection.
//
//   in        -a---b---c-------d---|
//   receiver  -a\n-b\n-----c\n-d\n-      before c the connection is lost and found again
//
// The sink connects as soon as it is created. If the connection fails or is lost, the sink reconnects without limit,
// with growing pauses. It calls reconnect.on_notice when the connection is lost, when it works again, and when the server takes no element for 10 s.
//
// Delivery: an element counts as delivered when the operating system has accepted it for sending, because TCP does not
// report more. So elements can be lost if the connection breaks before the receiver has read them. Elements that the
// operating system had not accepted are resent, with those that were written together with them. So a receiver can get
// some elements twice. If this matters, use to_websocket().
//
// With TLS, the same holds for the encrypted bytes. A receiver that demands a certificate may refuse it after the
// handshake. So the sink first waits for the receiver's session ticket, or for 2 s if none comes. Without TLS, the sink
// cannot know in advance that a receiver needs TLS, and loses the elements that it writes.
//
// The end of the stream sends all elements and closes the connection. Destroying the sink or its graph drops the
// elements that have not been written: call drain() or close() first. Closing takes up to 5 s and continues in the
// background. The sink ignores all data that the receiver sends.
//
// Parameters:
// - host, port: the address of the receiver.
// - options.delimiter: sent after each element. Default: "\n".
// - options.max_in_flight: the in-flight limit. Default: 256 elements.
// - options.reconnect: the pauses between attempts to connect (reconnect.hpp). Default: 100 ms up to 10 s.
// - options.tls: encrypts the connection (tls.hpp). Default: plain text.
//
// Errors: to_tcp() throws Error for invalid options. Elements do not fail: they wait for a connection.
//
// Thread safety: emit() blocks while max_in_flight elements are in flight. The sink runs on the graph's loop.
//
// Example:
//
//   lines.pipe(penstock::to_tcp("collector.example", 9000));     // Stream<std::string>
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <type_traits>

#include "penstock/connectors/tls.hpp"
#include "penstock/reconnect.hpp"
#include "penstock/stream.hpp"

namespace penstock {

// Options of to_tcp().
struct ToTcpOptions {
  // Sent after each element. Default: "\n".
  std::string delimiter = "\n";
  // The in-flight limit: how many elements may be in flight. emit() blocks at the limit. Default: 256.
  Size max_in_flight = 256;
  // The pauses between attempts to connect. Default: 100 ms up to 10 s.
  ReconnectOptions reconnect = {};
  // Encrypts the connection. Default: plain text.
  TlsClientOptions tls = {};
};

// The result of to_tcp(), for Stream<std::string>::pipe().
class ToTcp {
 public:
  // Throws Error for invalid options. See to_tcp().
  ToTcp(std::string host, std::uint16_t port, ToTcpOptions options);

  // Attaches the sink to a stream.
  template <class T>
  Sink operator()(const Stream<T>& stream) const {
    static_assert(std::is_same_v<T, std::string>,
                  "to_tcp() sends std::string: map() the elements to std::string first");
    if constexpr (std::is_same_v<T, std::string>) return attach(stream);
  }

 private:
  Sink attach(const Stream<std::string>& stream) const;

  std::string host_;
  std::uint16_t port_;
  ToTcpOptions options_;
};

// Returns a sink for Stream<std::string>::pipe() that sends each element as a line over TCP. Throws Error for invalid
// options.
inline ToTcp to_tcp(std::string host, std::uint16_t port, ToTcpOptions options = {}) {
  return ToTcp(std::move(host), port, std::move(options));
}

}  // namespace penstock
