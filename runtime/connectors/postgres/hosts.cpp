// Works out which host of a connection string libpq is trying, and which hosts remain. So a Connection can give up on a
// silent host, and connect again with only the remaining ones.
#include "runtime/connectors/postgres/hosts.hpp"

#include <netdb.h>

#include <algorithm>
#include <array>
#include <memory>
#include <new>
#include <string_view>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"

namespace penstock::postgres {
namespace {

std::string or_empty(const char* text) { return text != nullptr ? text : ""; }
std::string or_usual_port(const std::string& port) { return port.empty() ? "5432" : port; }

// Returns the value that libpq uses for an option of this connection, or an empty text.
std::string option_of(PGconn* link, std::string_view key) {
  const std::unique_ptr<PQconninfoOption, void (*)(PQconninfoOption*)> options(PQconninfo(link), PQconninfoFree);
  if (!options) throw std::bad_alloc();
  for (const PQconninfoOption* option = options.get(); option->keyword != nullptr; ++option) {
    if (option->keyword == key) return or_empty(option->val);
  }
  return "";
}

// Resolves the host's name, and returns a Host for each IP address except the one that `host` has.
std::vector<Host> other_addresses_of(const Host& host) {
  addrinfo wanted{};
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* first = nullptr;
  if (host.address.empty() || ::getaddrinfo(host.name.c_str(), nullptr, &wanted, &first) != 0) return {};
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(first, ::freeaddrinfo);
  std::vector<Host> others;
  for (const addrinfo* each = first; each != nullptr; each = each->ai_next) {
    std::array<char, NI_MAXHOST> text{};
    if (::getnameinfo(each->ai_addr, each->ai_addrlen, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST) == 0 &&
        text.data() != host.address)
      others.push_back({host.name, text.data(), host.port});
  }
  return others;
}

}  // namespace

Host current_host(PGconn* link) {
  return {or_empty(PQhost(link)), or_empty(PQhostaddr(link)), or_usual_port(or_empty(PQport(link)))};
}

std::vector<Host> further_hosts(PGconn* link) {
  std::vector<std::string> names = absl::StrSplit(option_of(link, "host"), ',');
  std::vector<std::string> addresses = absl::StrSplit(option_of(link, "hostaddr"), ',');
  const std::vector<std::string> ports = absl::StrSplit(option_of(link, "port"), ',');
  names.resize(std::max(names.size(), addresses.size()));
  addresses.resize(names.size());
  const Host current = current_host(link);
  std::vector<Host> further;
  bool is_after_current = false;
  for (std::size_t i = 0; i < names.size(); ++i) {
    // A single port applies to all hosts.
    const Host host{names[i], addresses[i], or_usual_port(ports[std::min(i, ports.size() - 1)])};
    if (is_after_current) {
      further.push_back(host);
    } else if (host.port == current.port &&
               (host.address.empty() ? host.name == current.name : host.address == current.address)) {
      is_after_current = true;
      // The entry has a name and no fixed address, so the name may have further addresses.
      if (host.address.empty()) further = other_addresses_of(current);
    }
  }
  return further;
}

Host as_lists(const std::vector<Host>& hosts) {
  Host lists;
  for (const Host& host : hosts) {
    const char* const comma = &host == &hosts.front() ? "" : ",";
    lists.name.append(comma).append(host.name);
    lists.address.append(comma).append(host.address);
    lists.port.append(comma).append(host.port);
  }
  return lists;
}

std::chrono::seconds connect_timeout(PGconn* link) {
  constexpr int kUsualSeconds = 10;
  int seconds = 0;
  return std::chrono::seconds{absl::SimpleAtoi(option_of(link, "connect_timeout"), &seconds) ? seconds : kUsualSeconds};
}

}  // namespace penstock::postgres
