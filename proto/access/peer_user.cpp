// Finds the socket at the other end of a connection with NETLINK_SOCK_DIAG, which takes microseconds. Some sandboxes and
// emulators lack that interface, so the slower tables in /proc are the second choice.
#include "proto/access/peer_user.hpp"

#include <arpa/inet.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <optional>
#include <sstream>
#include <system_error>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace penstock::proto_access {
namespace {

// A user namespace shows this number for all users that it does not map.
constexpr uid_t kOverflowUser = 65534;
constexpr uid_t kNoUser = static_cast<uid_t>(-1);

// One end of a connection. An IPv4 address is always in its mapped form, because the two ends may differ in that.
struct End {
  std::array<std::uint32_t, 4> address{};
  std::uint16_t port = 0;  // in the byte order of the network, like the address
  std::uint32_t scope = 0;

  bool is_v4() const { return address[0] == 0 && address[1] == 0 && address[2] == htonl(0xFFFF); }
  bool is_v4_loopback() const { return is_v4() && ntohl(address[3]) >> 24 == IN_LOOPBACKNET; }
  int family() const { return is_v4() ? AF_INET : AF_INET6; }
  const std::uint32_t* bytes() const { return is_v4() ? &address[3] : address.data(); }
  std::size_t size() const { return is_v4() ? sizeof(in_addr) : sizeof(in6_addr); }

  std::string in_words() const {
    std::array<char, INET6_ADDRSTRLEN> host{};
    inet_ntop(family(), bytes(), host.data(), host.size());
    return absl::StrCat(host.data(), ":", ntohs(port));
  }
  // Returns the notation of /proc/net/tcp, or that of /proc/net/tcp6.
  std::string in_table(bool is_v6_table) const {
    std::string text;
    for (std::size_t i = is_v6_table ? 0 : 3; i < address.size(); ++i) text += hexadecimal(address[i], 8);
    return text + ":" + hexadecimal(ntohs(port), 4);
  }
  static std::string hexadecimal(unsigned number, int digits) {
    std::array<char, 9> text{};
    static_cast<void>(std::snprintf(text.data(), text.size(), "%0*X", digits, number));
    return text.data();
  }
};

// `name` is getsockname or getpeername.
std::optional<End> end_of(int socket, int (*name)(int, sockaddr*, socklen_t*)) {
  sockaddr_in6 v6{};
  socklen_t size = sizeof v6;
  if (name(socket, reinterpret_cast<sockaddr*>(&v6), &size) != 0) return std::nullopt;
  if (v6.sin6_family == AF_INET) {
    sockaddr_in v4{};
    std::memcpy(&v4, &v6, sizeof v4);
    return End{.address = {0, 0, htonl(0xFFFF), v4.sin_addr.s_addr}, .port = v4.sin_port};
  }
  if (v6.sin6_family != AF_INET6) return std::nullopt;
  End end{.port = v6.sin6_port, .scope = v6.sin6_scope_id};
  std::memcpy(end.address.data(), &v6.sin6_addr, sizeof v6.sin6_addr);
  return end;
}

absl::Status closed() { return absl::UnavailableError("the other side has closed the connection"); }
absl::Status not_here() { return absl::NotFoundError("the other side is not on this machine"); }
absl::Status no_descriptor() { return absl::UnavailableError("no file descriptor is left"); }
bool lacks_resources(int error) { return error == EMFILE || error == ENFILE || error == ENOMEM || error == ENOBUFS; }

// A socket that no process has open has no inode, and the kernel may report root as its user.
absl::StatusOr<uid_t> user_if_open(uid_t user, std::uint64_t inode) {
  if (inode == 0) return closed();
  if (user != kOverflowUser) return user;
  std::uint64_t inside = 0;
  std::uint64_t outside = 0;
  std::uint64_t count = 0;
  std::ifstream map("/proc/self/uid_map");
  const bool maps_all = map ? map >> inside >> outside >> count && count == kNoUser : errno == ENOENT;
  return maps_all ? user : kNoUser;
}

absl::StatusOr<uid_t> ask_netlink(const End& own, const End& peer) {
  const int kernel = ::socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
  if (kernel < 0) return lacks_resources(errno) ? no_descriptor() : not_here();
  struct {
    nlmsghdr head;
    inet_diag_req_v2 body;
  } question{};
  question.head.nlmsg_len = sizeof question;
  question.head.nlmsg_type = SOCK_DIAG_BY_FAMILY;
  question.head.nlmsg_flags = NLM_F_REQUEST;
  question.body.sdiag_family = static_cast<std::uint8_t>(peer.family());
  question.body.sdiag_protocol = IPPROTO_TCP;
  inet_diag_sockid& wanted = question.body.id;
  wanted.idiag_sport = peer.port;
  wanted.idiag_dport = own.port;
  std::memcpy(wanted.idiag_src, peer.bytes(), peer.size());
  std::memcpy(wanted.idiag_dst, own.bytes(), own.size());
  wanted.idiag_if = peer.scope;
  wanted.idiag_cookie[0] = wanted.idiag_cookie[1] = INET_DIAG_NOCOOKIE;
  struct {
    nlmsghdr head;
    inet_diag_msg body;
  } answer{};
  // The kernel answers during send(). recv() cuts off the attributes after the body.
  const bool has_answer = ::send(kernel, &question, sizeof question, 0) > 0 &&
                          ::recv(kernel, &answer, sizeof answer, MSG_DONTWAIT) == sizeof answer &&
                          answer.head.nlmsg_type == SOCK_DIAG_BY_FAMILY;
  ::close(kernel);
  // If the connection does not exist, the kernel returns a socket that listens on the peer's port.
  if (!has_answer || answer.body.id.idiag_dport != own.port) return not_here();
  return user_if_open(answer.body.idiag_uid, answer.body.idiag_inode);
}

absl::StatusOr<uid_t> read_tables(const End& own, const End& peer) {
  for (const bool is_v6_table : {true, false}) {
    if (!is_v6_table && !peer.is_v4()) break;
    std::ifstream table(is_v6_table ? "/proc/self/net/tcp6" : "/proc/self/net/tcp");
    if (!table && lacks_resources(errno)) return no_descriptor();
    const std::string ends = ": " + peer.in_table(is_v6_table) + " " + own.in_table(is_v6_table) + " ";
    for (std::string line; std::getline(table, line);) {
      const std::size_t found = line.find(ends);
      if (found == std::string::npos) continue;
      std::istringstream columns(line.substr(found + ends.size()));
      std::string other;
      uid_t user = kNoUser;
      std::uint64_t inode = 0;
      columns >> other >> other >> other >> other >> user >> other >> inode;
      return user_if_open(user, inode);
    }
  }
  return not_here();
}

}  // namespace

absl::StatusOr<uid_t> user_of_peer(int socket) {
  const std::optional<End> own = end_of(socket, getsockname);
  const std::optional<End> peer = end_of(socket, getpeername);
  if (!own || !peer) return closed();
  absl::StatusOr<uid_t> user = ask_netlink(*own, *peer);
  if (!absl::IsNotFound(user.status())) return user;
  if (peer->address == own->address || peer->is_v4_loopback()) user = read_tables(*own, *peer);
  // A peer that resets the connection leaves no socket behind.
  if (!user.ok() && !end_of(socket, getpeername)) return closed();
  return user;
}

bool is_from_owner(int socket) { return user_of_peer(socket).value_or(kNoUser) == geteuid(); }

// gRPC does not tell the socket of a call, so this function looks at all descriptors.
absl::Status check_user_of_server(const std::string& server) {
  std::error_code error;
  std::filesystem::directory_iterator descriptors("/proc/self/fd", error);
  if (error) return lacks_resources(error.value()) ? no_descriptor() : absl::OkStatus();
  absl::Status verdict = closed();
  for (; descriptors != std::filesystem::directory_iterator(); descriptors.increment(error)) {
    int socket = -1;
    if (!absl::SimpleAtoi(descriptors->path().filename().native(), &socket)) continue;
    const std::optional<End> peer = end_of(socket, getpeername);
    if (!peer || peer->in_words() != server) continue;
    const absl::StatusOr<uid_t> user = user_of_peer(socket);
    if (user.ok() && *user != geteuid() && *user != 0) {
      return absl::PermissionDeniedError(
          "it belongs to another user of this machine, and this process has no token or access file. Start a "
          "scheduler of your own with another --port. To share a cluster, give all its processes the same "
          "PENSTOCK_TOKEN");
    }
    if (!absl::IsUnavailable(user.status())) verdict = absl::OkStatus();
  }
  return verdict;
}

}  // namespace penstock::proto_access
