// from_tcp(port): a TCP server that emits each line it receives.
//
//   connection A   ab|c\n--d\n-----
//   connection B   ---x\n----y\n---
//   out            ---x-abc-d-y----                      without the delimiters
//
// The server listens on the port from start() to stop(). Lines of one connection keep their order. If a connection ends
// in the middle of a line, that part is dropped, because it may be incomplete.
//
// Back-pressure: the server reads more from a connection only when all its previous lines have been delivered. So if
// the stream is slow, the senders block. Connections take turns. Each one needs memory for one line and 16 KiB,
// and more for the buffers of TLS.
//
// stop() and close() close the port, and the sending side of each connection. Senders then have 1 s to close their side.
// The source delivers all lines that arrive until then, up to 16 MiB more from each connection. drain() and close() wait
// for that, and a start() listens after it.
//
// TCP does not tell a sender which lines were delivered. So lines are lost if the program crashes, if the source is
// destroyed, or if a sender continues after that second. A connection whose peer disappeared without closing it is
// detected within two minutes.
//
// Security: any client that reaches the port can send lines, unless tls.client_authority_file demands a certificate. A
// client with a certificate must read until the connection ends, or the ticket of TLS 1.3 stays unread. Its system would
// then reset the connection and drop unsent lines. A source without TLS closes a connection that begins with TLS.
//
// Parameters:
// - port: the port to listen on. 0 chooses a free one, and the next start() uses it again.
// - options.address: the IP address to listen on; "0.0.0.0" and "::" mean all addresses of this machine. Default:
//   "127.0.0.1".
// - options.delimiter: ends a line. Default: "\n".
// - options.max_line_bytes: the length limit of a line, without the delimiter. Default: 1 MiB.
// - options.max_connections: the number of connections at a time. Further clients wait until one closes. Default: 1024.
// - options.on_listen: called with the port when the server starts to listen.
// - options.loop: the loop that the source runs on. Default: the loop of the graph.
// - options.tls: the certificate and key for TLS (tls.hpp). Default: plain text.
//
// Errors: from_tcp() throws Error for invalid options. The source's ErrorPolicy handles the following errors; by
// default, drain() throws them:
// - The server cannot listen on the port. The message has the address and the reason. The source then stops until the
//   next start().
// - A line exceeds max_line_bytes. The source skips the line, and the message has the address of the sender.
//
// Thread safety: from_tcp() may be called from any thread. on_listen runs on the loop's thread.
//
// Example:
//
//   auto readings = penstock::from_tcp(9000);            // echo 21.5 | nc 127.0.0.1 9000
//   readings.map(parse).sink(store);
//   readings.start();
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "penstock/connectors/tls.hpp"
#include "penstock/source.hpp"

namespace penstock {

// Options of from_tcp().
struct FromTcpOptions {
  // The IP address to listen on; "0.0.0.0" and "::" mean all addresses of this machine. Default: "127.0.0.1".
  std::string address = "127.0.0.1";
  // Ends a line. At least one byte. Default: "\n".
  std::string delimiter = "\n";
  // The length limit of a line in bytes, without the delimiter. Longer lines are errors. Default: 1 MiB.
  Size max_line_bytes = 1 << 20;
  // The number of connections at a time. Further clients wait until one closes. Default: 1024.
  Size max_connections = 1024;
  // Called with the port when the server starts to listen. Runs on the loop's thread.
  std::function<void(std::uint16_t port)> on_listen = {};
  // The loop that the source runs on. Default: the loop of the graph.
  LoopRef loop = {};
  // The certificate and key for TLS. Default: plain text.
  TlsServerOptions tls = {};
};

// Returns a source that listens on a TCP port and emits each line it receives. Port 0 chooses a free one.
Source<std::string> from_tcp(std::uint16_t port, FromTcpOptions options = {});

}  // namespace penstock
