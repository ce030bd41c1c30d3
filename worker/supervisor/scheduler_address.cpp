#include "worker/supervisor/scheduler_address.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"

#include "proto/link/channel.hpp"
#include "proto/own_addresses.hpp"

namespace penstock::worker {
namespace {

constexpr std::chrono::seconds kAnswerTimeout{5};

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
  if (!proto_address::is_loopback(proto_address::local_address_towards(scheduler).value_or(""))) return scheduler;
  std::vector<std::string> addresses = proto_address::own_hosts();
  if (addresses.empty()) {
    return absl::FailedPreconditionError(
        "workers on other machines cannot reach the scheduler, because this machine has no IPv4 address except "
        "loopback. Connect it to their network");
  }
  for (std::string& address : addresses) address += scheduler.substr(scheduler.rfind(':'));
  addresses = answering(addresses, addresses.size());
  if (addresses.empty()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "workers on other machines cannot reach the scheduler at ", scheduler,
        ", because it listens only on loopback. Start it with --address 0.0.0.0, and with --access or PENSTOCK_TOKEN"));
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
