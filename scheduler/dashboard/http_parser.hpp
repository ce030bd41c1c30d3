// Parses HTTP/1.1 messages with Boost.Beast, for the dashboard's server and for the program `penstock`. Only the source
// of this header includes Boost, so both keep using the Asio of the rest of Penstock.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace penstock::scheduler {

struct HttpMessage {
  std::string method;   // of a request
  std::string target;   // of a request
  unsigned status = 0;  // of a response
  std::vector<std::pair<std::string, std::string>> fields;
  std::string body;
  bool keeps_alive = false;  // a further message may follow on its connection

  // Returns the first field with this name in any case, or an empty text.
  std::string_view field(std::string_view name) const;
};

struct HttpLimits {
  std::uint32_t header_bytes;
  std::uint64_t body_bytes;
};

// Collects the bytes of one direction of a connection, and cuts them into messages. Not thread-safe.
class HttpParser {
 public:
  enum class Kind : std::uint8_t { kRequests, kResponses };
  enum class Result : std::uint8_t { kMessage, kIncomplete, kInvalid };

  HttpParser(Kind kind, HttpLimits limits);
  ~HttpParser();
  HttpParser(const HttpParser&) = delete;
  HttpParser& operator=(const HttpParser&) = delete;

  void append(std::string_view bytes) { unread_ += bytes; }
  // Notes the end of the connection, which also ends the body of a response without a length.
  void end() { has_ended_ = true; }

  // Takes the next message. After kIncomplete, only the status of `message` is set, and only if the header has arrived.
  Result next(HttpMessage& message);

  // Returns why next() has returned kInvalid.
  const std::string& error() const { return error_; }
  // Returns whether any byte of a further message has arrived.
  bool has_more() const;

 private:
  struct Beast;

  template <class Parser>
  Result parse(Parser& parser, HttpMessage& message);

  const Kind kind_;
  const HttpLimits limits_;
  std::unique_ptr<Beast> beast_;  // null between two messages
  std::string unread_;
  bool has_ended_ = false;
  std::string error_;
};

// Returns "Bad Gateway" for 502.
std::string reason_of(unsigned status);

}  // namespace penstock::scheduler
