#include "proto/own_addresses.hpp"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <memory>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"

namespace penstock::proto_address {
namespace {

constexpr const char* kLoopback = "127.0.0.1";
constexpr std::size_t kMaxAddresses = 16;
// An address that is reserved for documentation, so only the default route leads there.
constexpr const char* kFarAway = "203.0.113.1:9";

// Returns an empty string if there is no route.
std::string local_end_towards(const addrinfo& there) {
  const int number = socket(there.ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (number < 0) return "";
  sockaddr_storage here{};
  socklen_t length = sizeof here;
  char host[NI_MAXHOST];
  const bool found =
      connect(number, there.ai_addr, there.ai_addrlen) == 0 &&
      getsockname(number, reinterpret_cast<sockaddr*>(&here), &length) == 0 &&
      getnameinfo(reinterpret_cast<sockaddr*>(&here), length, host, sizeof host, nullptr, 0, NI_NUMERICHOST) == 0;
  close(number);
  if (!found) return "";
  return here.ss_family == AF_INET6 ? absl::StrCat("[", host, "]") : std::string(host);
}

}  // namespace

absl::StatusOr<std::string> local_address_towards(const std::string& address) {
  if (address.empty() || absl::StartsWith(address, "unix:")) return kLoopback;
  const std::size_t colon = address.rfind(':');
  absl::string_view name(address.data(), std::min(colon, address.size()));
  if (absl::ConsumePrefix(&name, "[")) absl::ConsumeSuffix(&name, "]");
  const std::string host(name);
  const std::string port = colon == std::string::npos ? "" : address.substr(colon + 1);
  addrinfo hints{};
  hints.ai_socktype = SOCK_DGRAM;
  addrinfo* found = nullptr;
  if (const int error = getaddrinfo(host.c_str(), port.c_str(), &hints, &found); error != 0) {
    return absl::UnavailableError(absl::StrCat("cannot find ", host, ": ", gai_strerror(error)));
  }
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> all(found, freeaddrinfo);
  for (const addrinfo* there = found; there != nullptr; there = there->ai_next) {
    std::string here = local_end_towards(*there);
    if (!here.empty()) return here;
  }
  return absl::UnavailableError(absl::StrCat("there is no route to ", host));
}

std::vector<std::string> own_hosts() {
  std::vector<std::string> hosts;
  ifaddrs* first = nullptr;
  if (getifaddrs(&first) != 0) return hosts;
  const std::unique_ptr<ifaddrs, void (*)(ifaddrs*)> all(first, freeifaddrs);
  for (const ifaddrs* each = first; each != nullptr; each = each->ifa_next) {
    if (each->ifa_addr == nullptr || each->ifa_addr->sa_family != AF_INET || (each->ifa_flags & IFF_UP) == 0) continue;
    char host[INET_ADDRSTRLEN];
    inet_ntop(AF_INET, &reinterpret_cast<const sockaddr_in*>(each->ifa_addr)->sin_addr, host, sizeof host);
    if (!is_loopback(host)) hosts.emplace_back(host);
  }
  const std::string outward = local_address_towards(kFarAway).value_or("");
  std::stable_partition(hosts.begin(), hosts.end(), [&](const std::string& host) { return host == outward; });
  if (hosts.size() > kMaxAddresses) hosts.resize(kMaxAddresses);
  return hosts;
}

}  // namespace penstock::proto_address
