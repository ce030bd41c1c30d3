#include "worker/supervisor/scheduler_address.hpp"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"

#include "proto/link/channel.hpp"
#include "worker/system/local_address.hpp"

namespace penstock::worker {
namespace {

constexpr std::size_t kMaxAddresses = 16;
constexpr std::chrono::seconds kAnswerTimeout{5};
// An address that is reserved for documentation, so only the default route leads there.
constexpr const char* kFarAway = "203.0.113.1:9";

bool is_loopback(const std::string& host) { return host.starts_with("127.") || host == "[::1]"; }

// Returns the IPv4 addresses of this machine without loopback, the one of the default route first.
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

// Returns up to `most` addresses at which a gRPC server answers. Tries all at the same time, and sends no token.
std::vector<std::string> answering(const std::vector<std::string>& addresses, std::size_t most) {
  std::vector<std::shared_ptr<grpc::Channel>> channels;
  for (const std::string& address : addresses) channels.emplace_back(proto_channel::connect(address))->GetState(true);
  const auto deadline = std::chrono::system_clock::now() + kAnswerTimeout;
  std::vector<std::string> found;
  for (std::size_t i = 0; i < channels.size() && found.size() < most; ++i) {
    // A channel makes progress only while it is watched, so the later ones also need some time.
    const auto end = std::max(deadline, std::chrono::system_clock::now() + std::chrono::milliseconds(500));
    grpc_connectivity_state state = channels[i]->GetState(false);
    while (state < GRPC_CHANNEL_READY && channels[i]->WaitForStateChange(state, end))
      state = channels[i]->GetState(false);
    if (state == GRPC_CHANNEL_READY) found.push_back(addresses[i]);
  }
  return found;
}

}  // namespace

absl::StatusOr<std::string> addresses_for_other_machines(const std::string& scheduler) {
  if (!is_loopback(local_address_towards(scheduler).value_or(""))) return scheduler;
  std::vector<std::string> addresses = own_hosts();
  if (addresses.empty()) {
    return absl::FailedPreconditionError(
        "workers on other machines cannot reach the scheduler, because this machine has no IPv4 address except "
        "loopback. Connect it to their network");
  }
  for (std::string& address : addresses) address += scheduler.substr(scheduler.rfind(':'));
  addresses = answering(addresses, kMaxAddresses);
  if (addresses.empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat("workers on other machines cannot reach the scheduler at ", scheduler,
                     ", because it listens only on loopback. Start it with --address 0.0.0.0 and PENSTOCK_TOKEN"));
  }
  return absl::StrJoin(addresses, ",");
}

absl::StatusOr<std::string> choose_address(const std::string& addresses) {
  std::vector<std::string> each = absl::StrSplit(addresses, ',');
  if (each.size() > 1) each = answering(each, 1);
  if (!each.empty()) return each.front();
  return absl::UnavailableError(absl::StrCat("this machine reaches the scheduler at none of its addresses: ", addresses,
                                             ". Check routes and firewalls"));
}

}  // namespace penstock::worker
