// Implements Client::from_environment(), which chooses between the cluster that the environment names and a local one.
// So one program runs on both without a change.
#include <cstdlib>
#include <utility>

#include "penstock/client.hpp"
#include "proto/access/access_file.hpp"
#include "runtime/tasks/extension.hpp"

namespace penstock {

Client Client::from_environment(LocalOptions options) {
  const char* const address = std::getenv("PENSTOCK_SCHEDULER");  // NOLINT(concurrency-mt-unsafe): nothing sets it
  const bool has_cluster = (address != nullptr && *address != '\0') || !options.client.access.empty() ||
                           !proto_access::path_from_environment().empty();
  options.client.upload = has_cluster && !detail::is_in_extension();
  if (has_cluster) return connect("", std::move(options.client));
  return local(std::move(options));
}

}  // namespace penstock
