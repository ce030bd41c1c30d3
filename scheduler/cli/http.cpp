#include "scheduler/cli/http.hpp"

#include <fmt/format.h>
#include <strings.h>

#include <algorithm>
#include <stdexcept>

#include "scheduler/cli/connection.hpp"
#include "scheduler/cli/http_parser.hpp"

namespace penstock::cli {
namespace {

constexpr std::size_t kMaxAnswerBytes = std::size_t{1} << 30;

struct Url {
  bool is_https = false;
  std::string authority;  // the host and the port, as the user wrote them
  std::string host;
  std::string port;
  std::string other_port;  // if `port` is a guess: the second guess
  std::string path;        // empty, or with a slash at its beginning and none at its end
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
  Url url;
  url.is_https = strncasecmp(text.c_str(), "https://", 8) == 0;
  if (scheme != std::string::npos) text.erase(0, scheme + 3);
  url.authority = text.substr(0, text.find('/'));
  if (url.authority.find('@') != std::string::npos) {
    throw std::runtime_error("--dashboard: an address with a user name is not supported. Use a tunnel");
  }
  url.path = percent_encoded(text.substr(url.authority.size()));
  if (url.path == "/status" || url.path == "/metrics" || url.path == "/health") url.path.clear();  // its own pages
  url.path.erase(url.path.find_last_not_of('/') + 1);

  const std::size_t colon = url.authority.rfind(':');
  const bool has_port = colon != std::string::npos && url.authority.find(']', colon) == std::string::npos;
  const char* const scheme_port = url.is_https ? "443" : "80";
  const bool has_scheme = scheme != std::string::npos;
  const char* const default_port = url.is_https || (has_scheme && !url.path.empty()) ? scheme_port : "8787";
  if (has_scheme && !has_port && url.path.empty()) url.other_port = url.is_https ? "8787" : scheme_port;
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
Answer read_answer(Connection& connection) {
  const Callbacks callbacks = answer_callbacks();
  Answer answer;
  Parser parser{};
  expect_response(parser, callbacks);
  parser.data = &answer;
  while (!answer.is_complete && answer.is_http) {
    const std::string bytes = connection.read();
    if (bytes.empty()) {
      if (connection.has_ended()) parse(parser, callbacks, {});
      break;
    }
    answer.is_http = parse(parser, callbacks, bytes) || answer.is_complete;
  }
  return answer;
}

}  // namespace

nlohmann::json ask(const std::string& dashboard, const std::string& path, const Secrets& secrets,
                   const std::string& method) {
  const Url url = parse_url(dashboard);
  const std::string where = url.authority + url.path;
  Connection connection(url.host, url.port);
  if (url.is_https && connection.error().empty() && !connection.start_tls(secrets.authority)) {
    throw std::runtime_error("cannot use https with " + where + ": " + connection.error());
  }
  const bool has_ticket = url.is_https && !secrets.ticket.empty();
  connection.write(fmt::format("{} {}{} HTTP/1.1\r\nHost: {}\r\n{}Connection: close\r\n\r\n", method, url.path, path,
                               url.authority, has_ticket ? "Authorization: Bearer " + secrets.ticket + "\r\n" : ""));
  const Answer answer = read_answer(connection);
  if (answer.is_http && answer.status == 0) {
    throw std::runtime_error("no dashboard at " + where + ": " + connection.error() +
                             ". Start penstock-scheduler, or name its dashboard with --dashboard HOST:PORT");
  }
  if (answer.is_http && !answer.is_complete) {
    throw std::runtime_error("the answer of " + where + " is incomplete: " + connection.error());
  }
  auto value = nlohmann::json::parse(answer.body, nullptr, false);
  if (answer.is_complete && answer.status == 200 && value.is_object()) return value;
  const bool is_refusal = (answer.status >= 400 && answer.status <= 403) || answer.status == 409;
  if (is_refusal && value.contains("error") && value["error"].is_string()) {
    const std::string text = "the server at " + where + " refused the request: " + value["error"].get<std::string>();
    if (answer.status <= 401) {
      throw LoginNeeded("the dashboard at " + where + " uses https and needs a login. Add --access client.json");
    }
    throw std::runtime_error(text);
  }
  if (answer.status > 200 && answer.status != 404) {
    throw std::runtime_error(fmt::format("the server at {} answered {} {}. Check --dashboard, and the proxy if any",
                                         where, answer.status, reason_of(answer.status)));
  }
  throw std::runtime_error("the server at " + where + " is not a dashboard of this version of Penstock");
}

std::string with_answering_port(const std::string& dashboard) {
  const Url url = parse_url(dashboard);
  const auto answers = [&](const std::string& port) { return Connection(url.host, port).error().empty(); };
  if (url.other_port.empty() || answers(url.port) || !answers(url.other_port)) return dashboard;
  return fmt::format("{}://{}:{}/", url.is_https ? "https" : "http", url.authority, url.other_port);
}

std::string page_of(const std::string& dashboard) {
  const Url url = parse_url(dashboard);
  const std::string host = url.host.find(':') == std::string::npos ? url.host : "[" + url.host + "]";
  return fmt::format("{}://{}:{}{}/", url.is_https ? "https" : "http", host, url.port, url.path);
}

}  // namespace penstock::cli
