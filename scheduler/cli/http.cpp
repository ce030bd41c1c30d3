#include "scheduler/cli/http.hpp"

#include <fmt/format.h>
#include <strings.h>

#include <algorithm>
#include <array>
#include <asio.hpp>
#include <chrono>
#include <stdexcept>

#include "scheduler/cli/http_parser.hpp"

namespace penstock::cli {
namespace {

constexpr std::chrono::seconds kAnswerTimeout{10};
constexpr std::size_t kMaxAnswerBytes = std::size_t{1} << 30;

struct Url {
  std::string authority;  // the host and the port, as the user wrote them
  std::string host;
  std::string port;
  std::string path;  // empty, or with a slash at its beginning and none at its end
};

std::string percent_encoded(const std::string& path) {
  std::string out;
  for (const unsigned char c : path) {
    out += c <= ' ' || c >= 0x7f ? fmt::format("%{:02X}", c) : std::string(1, static_cast<char>(c));
  }
  return out;
}

Url parse_url(std::string text) {
  text.erase(std::min(text.find_first_of("?#"), text.find_last_not_of(" \t\r\n") + 1));
  const std::size_t scheme = text.find("://");
  if (strncasecmp(text.c_str(), "https://", 8) == 0) {
    throw std::runtime_error("--dashboard: https is not supported. Use an address with http://, or a tunnel");
  }
  if (scheme != std::string::npos) text.erase(0, scheme + 3);

  Url url;
  url.authority = text.substr(0, text.find('/'));
  if (url.authority.find('@') != std::string::npos) {
    throw std::runtime_error("--dashboard: an address with a user name is not supported. Use a tunnel");
  }
  url.path = percent_encoded(text.substr(url.authority.size()));
  if (url.path == "/status" || url.path == "/metrics" || url.path == "/health") url.path.clear();  // its own pages
  url.path.erase(url.path.find_last_not_of('/') + 1);

  const std::size_t colon = url.authority.rfind(':');
  const bool has_port = colon != std::string::npos && url.authority.find(']', colon) == std::string::npos;
  const char* const default_port = scheme != std::string::npos && !url.path.empty() ? "80" : "8787";
  url.port = has_port ? url.authority.substr(colon + 1) : default_port;
  url.host = has_port ? url.authority.substr(0, colon) : url.authority;
  if (url.host.size() > 2 && url.host.front() == '[') url.host = url.host.substr(1, url.host.size() - 2);
  return url;
}

struct Answer {
  unsigned status = 0;  // 0 until the header has arrived
  std::string body;
  bool is_complete = false;
  bool is_http = true;
};

Callbacks answer_callbacks() {
  Callbacks callbacks{};
  callbacks.on_headers_complete = [](Parser* parser) {
    static_cast<Answer*>(parser->data)->status = parser->status_code;
    return 0;
  };
  callbacks.on_body = [](Parser* parser, const char* bytes, std::size_t size) {
    std::string& body = static_cast<Answer*>(parser->data)->body;
    return body.append(bytes, size).size() > kMaxAnswerBytes ? -1 : 0;
  };
  callbacks.on_message_complete = [](Parser* parser) {
    if (parser->status_code < 200) return 0;  // the real answer follows
    static_cast<Answer*>(parser->data)->is_complete = true;
    return -1;  // stops the parser
  };
  return callbacks;
}

// Does not wait for the end of the connection, because a proxy may keep it open.
Answer read_answer(asio::ip::tcp::iostream& stream) {
  const Callbacks callbacks = answer_callbacks();
  Answer answer;
  Parser parser{};
  expect_response(parser, callbacks);
  parser.data = &answer;
  std::array<char, 4096> bytes{};
  while (!answer.is_complete && answer.is_http) {
    if (stream.peek() == std::char_traits<char>::eof()) {
      if (stream.error() == asio::error::eof) parse(parser, callbacks, {});
      break;
    }
    const auto size = static_cast<std::size_t>(stream.readsome(bytes.data(), bytes.size()));
    answer.is_http = parse(parser, callbacks, {bytes.data(), size}) || answer.is_complete;
  }
  return answer;
}

}  // namespace

nlohmann::json ask(const std::string& dashboard, const std::string& path) {
  const Url url = parse_url(dashboard);
  const std::string where = url.authority + url.path;
  asio::ip::tcp::iostream stream;
  stream.expires_after(kAnswerTimeout);
  stream.connect(url.host, url.port);
  Answer answer;
  if (stream) {  // otherwise reading would overwrite the error
    stream << fmt::format("GET {}{} HTTP/1.1\r\nHost: {}\r\nConnection: close\r\n\r\n", url.path, path, url.authority)
           << std::flush;
    answer = read_answer(stream);
  }
  if (answer.is_http && answer.status == 0) {
    throw std::runtime_error("no dashboard at " + where + ": " + stream.error().message() +
                             ". Start penstock-scheduler, or name its dashboard with --dashboard HOST:PORT");
  }
  if (answer.is_http && !answer.is_complete) {
    throw std::runtime_error("the answer of " + where + " is incomplete: " + stream.error().message());
  }
  auto value = nlohmann::json::parse(answer.body, nullptr, false);
  if (answer.is_complete && answer.status == 200 && value.is_object()) return value;
  if (answer.status == 403 && value.contains("error") && value["error"].is_string()) {
    throw std::runtime_error("the server at " + where + " refused the request: " + value["error"].get<std::string>());
  }
  if (answer.status > 200 && answer.status != 404) {
    throw std::runtime_error(fmt::format("the server at {} answered {} {}. Check --dashboard, and the proxy if any",
                                         where, answer.status, reason_of(answer.status)));
  }
  throw std::runtime_error("the server at " + where + " is not a dashboard of this version of Penstock");
}

}  // namespace penstock::cli
