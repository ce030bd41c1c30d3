// Checks the options that a program gives its client, and fills in their defaults.
#include "client/driver_options.hpp"

#include <cerrno>

#include "client/connect.hpp"
#include "penstock/client.hpp"
#include "penstock/detail/fork.hpp"
#include "proto/link/token.hpp"
#include "proto/random.hpp"

namespace penstock::detail {

client::DriverOptions driver_options(const ClientOptions& given) {
  begin_cluster();
  client::DriverOptions options;
  options.name = given.name.empty() ? proto_random::name_of_process(program_invocation_short_name) : given.name;
  options.weight = given.weight.count_at_least(1, "ClientOptions::weight");
  options.credentials = proto_access::Credentials(proto_token::given_or_from_environment(given.token));
  options.connect_timeout =
      std::chrono::ceil<std::chrono::milliseconds>(given.connect_timeout.positive("ClientOptions::connect_timeout"));
  options.max_tasks = given.max_tasks.at_least(1, "ClientOptions::max_tasks");
  options.max_bytes = given.max_bytes.at_least(1, "ClientOptions::max_bytes");
  options.shared_memory = given.shared_memory;
  options.upload = given.upload;
  options.show_elements = given.show_elements;
  options.show_output = given.show_output;
  options.threads_per_process =
      given.threads_per_process.value_or(1).count_at_least(0, "ClientOptions::threads_per_process");
  options.may_share = !given.threads_per_process || options.threads_per_process == 0;
  options.loop = given.loop ? given.loop.get() : LoopThread().loop();
  return options;
}

}  // namespace penstock::detail
