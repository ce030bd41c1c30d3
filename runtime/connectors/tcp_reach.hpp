// Makes a HealthProbe that only opens a TCP connection. A standby uses probes to check that it reaches the servers of
// its connectors. This kind is for a server that a probe cannot log in to, because that could end the session of the
// active copy.
#pragma once

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <memory>
#include <string>
#include <system_error>

#include "penstock/error.hpp"
#include "runtime/state/health_probe.hpp"

namespace penstock::connectors {

// Returns a probe that throws Unavailable unless an address of the host accepts a connection. `subject` begins its
// errors.
inline std::shared_ptr<detail::HealthProbe> tcp_health_probe(const std::string& subject, const std::string& host,
                                                             const std::string& port) {
  return std::make_shared<detail::HealthProbe>([=] {
    const std::string start = subject + ": no connection to " + host + ":" + port + ": ";
    addrinfo wanted{};
    wanted.ai_socktype = SOCK_STREAM;
    addrinfo* found = nullptr;
    if (const int code = ::getaddrinfo(host.c_str(), port.c_str(), &wanted, &found))
      throw Unavailable(start + ::gai_strerror(code));
    const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(found, ::freeaddrinfo);
    const timeval timeout{detail::HealthProbe::kLongestProbe.count(), 0};
    int error = 0;
    for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
      const int link = ::socket(each->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
      const bool works = link >= 0 && ::setsockopt(link, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) == 0 &&
                         ::connect(link, each->ai_addr, each->ai_addrlen) == 0;
      if (!works) error = errno == EINPROGRESS ? ETIMEDOUT : errno;
      if (link >= 0) ::close(link);
      if (works) return;
    }
    throw Unavailable(start + std::generic_category().message(error));
  });
}

}  // namespace penstock::connectors
