// The public class Registry, and its way to the workers.
#include "penstock/schemas/registry.hpp"

#include <map>
#include <random>

#include "penstock/error.hpp"
#include "runtime/connectors/schemas/registry_client.hpp"

namespace penstock {

Registry::Registry(const std::string& url, const RegistryOptions& options) {
  std::random_device random;
  client_ = std::make_shared<schemas::RegistryClient>(schemas::RegistryAddress::of(url, options),
                                                      std::uniform_int_distribution<std::uint64_t>(1)(random));
}

schemas::RegistryClient& Registry::client() const {
  if (!client_)
    throw Error(
        "a message has the id of a schema, but the Registry has no address. Pass the URL of the schema registry");
  return *client_;
}

// The identity 0 stands for a Registry without an address.
void Codec<Registry>::encode(const Registry& registry, std::string& out) {
  penstock::encode(registry.client_ ? registry.client_->identity() : std::uint64_t{0}, out);
  if (registry.client_) penstock::encode(registry.client_->address(), out);
}

// A worker may decode the same Registry for each task. These copies share one client, and so its schemas.
bool Codec<Registry>::decode(Decoder& in, Registry& registry) {
  constexpr std::size_t kMostClients = 64;
  struct Clients {
    detail::Mutex mutex;
    std::map<std::uint64_t, std::shared_ptr<schemas::RegistryClient>> all PENSTOCK_GUARDED_BY(mutex);
  };
  static auto& clients = *new Clients;
  std::uint64_t identity = 0;
  schemas::RegistryAddress address;
  registry = Registry();
  if (!in.read(identity)) return false;
  if (identity == 0) return true;
  if (!in.read(address)) return false;
  const detail::MutexLock lock(clients.mutex);
  if (clients.all.size() == kMostClients && !clients.all.contains(identity)) clients.all.clear();
  std::shared_ptr<schemas::RegistryClient>& client = clients.all[identity];
  if (!client) client = std::make_shared<schemas::RegistryClient>(std::move(address), identity);
  registry.client_ = client;
  return true;
}

}  // namespace penstock
