// Registry(url, options): a client of a schema registry with Confluent's interface, for the functions of schemas.hpp.
//
// It fetches each schema when a message first needs it, and keeps it. Copies share these schemas. Pass a Registry as an extra
// argument of map(), also after scatter(). It then travels to the workers with its password, and each of them asks the
// registry itself. The files of `tls` must exist there too.
//
// Parameters:
// - url: such as "https://registry:8081". It may have a path, and a login as in "https://user:password@registry".
// - options: see RegistryOptions.
//
// Errors: throws Error for an invalid URL or invalid options. A message with an unknown schema id fails alone. All problems of the
// registry itself are outages (Unavailable in error.hpp), which ErrorPolicy::wait_out() waits for: no answer, a refused
// login or certificate, and a refused new schema. No message, log, state or page has the password.
//
// Thread safety: it is thread-safe. A request blocks the function that needs the schema, for at most options.timeout.
//
// Example:
//
//   const penstock::Registry secured("https://registry:8081", {.user = "billing", .password = password});
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "penstock/connectors/tls.hpp"
#include "penstock/detail/codec/encoding.hpp"
#include "penstock/interval.hpp"

namespace penstock {
namespace schemas {
class RegistryClient;
}

// Options of a Registry.
struct RegistryOptions {
  // The login for HTTP's basic authentication, such as an API key and its secret. Default: that of the URL, if any.
  std::string user = {};
  std::string password = {};
  // The files for a URL with https. host_name and alpn must be empty. Default: the authorities of the system.
  TlsClientOptions tls = {};
  // The time limit of one request. Default: 10 s.
  Interval timeout = std::chrono::seconds{10};
};

struct RegistrySubject;

// A handle to a schema registry. Copies are cheap.
class Registry {
 public:
  // Has no address. Assign another Registry before you use it.
  Registry() = default;
  // Sends no request yet.
  explicit Registry(const std::string& url, const RegistryOptions& options = {});

  // Returns the argument for to_avro and to_avro_record. By convention, the values of the topic T have the subject "T-value".
  RegistrySubject subject(std::string name) const;

  // For the library. Throws Error if there is no address.
  schemas::RegistryClient& client() const;

 private:
  friend struct Codec<Registry>;
  std::shared_ptr<schemas::RegistryClient> client_;
};

// The name under which a registry stores the versions of one schema.
struct RegistrySubject {
  Registry registry;
  std::string name;
};

inline RegistrySubject Registry::subject(std::string name) const { return {*this, std::move(name)}; }

template <>
struct Codec<Registry> {
  static void encode(const Registry& registry, std::string& out);
  static bool decode(Decoder& in, Registry& registry);
  static std::string signature() { return "Registry"; }
};

}  // namespace penstock
