#include "scheduler/cli/http.hpp"

#include <asio.hpp>
#include <chrono>
#include <iterator>
#include <sstream>
#include <stdexcept>

namespace penstock::cli {

nlohmann::json ask(const std::string& dashboard, const std::string& path) {
  std::string host = dashboard;
  if (const std::size_t scheme = host.find("://"); scheme != std::string::npos) host.erase(0, scheme + 3);
  host.erase(std::min(host.find('/'), host.size()));
  const std::size_t colon = host.rfind(':');
  const bool has_port = colon != std::string::npos && host.find(']', colon) == std::string::npos;
  const std::string port = has_port ? host.substr(colon + 1) : "8787";
  std::string name = has_port ? host.substr(0, colon) : host;
  if (name.size() > 2 && name.front() == '[') name = name.substr(1, name.size() - 2);

  asio::ip::tcp::iostream stream;
  stream.expires_after(std::chrono::seconds(10));
  stream.connect(name, port);
  std::string answer;
  if (stream) {  // otherwise reading would overwrite the error
    stream << "GET " << path << " HTTP/1.1\r\nHost: " << host << "\r\nConnection: close\r\n\r\n" << std::flush;
    answer.assign(std::istreambuf_iterator<char>(stream), {});
  }
  const std::size_t body = answer.find("\r\n\r\n");
  if (body == std::string::npos) {
    throw std::runtime_error("no dashboard at " + host + ": " + stream.error().message() +
                             ". Start penstock-scheduler, or name its dashboard with --dashboard HOST:PORT");
  }
  const auto value = nlohmann::json::parse(answer.substr(body + 4), nullptr, false);
  if (!answer.starts_with("HTTP/1.1 200") || value.is_discarded()) {
    throw std::runtime_error("the server at " + host + " is not a dashboard of this version of Penstock");
  }
  return value;
}

}  // namespace penstock::cli
