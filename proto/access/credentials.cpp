// Makes the gRPC channels and servers of a process from its token or its TLS access file. It also takes over a renewed
// access file while the process runs, and explains why a connection was refused.
#include "proto/access/credentials.hpp"

#include <fcntl.h>
#include <grpc/grpc_security_constants.h>
#include <grpc/support/log.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/security/tls_credentials_options.h>
#include <grpcpp/version_info.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <functional>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "penstock/detail/mutex.hpp"
#include "penstock/log.hpp"
#include "proto/access/certificate.hpp"
#include "proto/access/peer_user.hpp"
#include "proto/address.hpp"
#include "proto/link/channel.hpp"
#include "proto/link/listener.hpp"
#include "proto/link/token.hpp"

namespace penstock::proto_access {
namespace {

namespace tls = grpc::experimental;

// These tags enclose the message of a verifier, because gRPC wraps that message in several others.
constexpr std::string_view kCauseBegins = "<cause>";
constexpr std::string_view kCauseEnds = "</cause>";

// A file in memory, for code that needs a path.
//
// gRPC may still read the path after its server has stopped, and aborts if that has become a folder. So a descriptor is
// never closed, but emptied and kept for the next MemoryFile.
class MemoryFile {
 public:
  MemoryFile() = default;
  MemoryFile(const MemoryFile&) = delete;
  MemoryFile& operator=(const MemoryFile&) = delete;
  ~MemoryFile() {
    if (!is_open()) return;
    [[maybe_unused]] const int emptied = ftruncate(number_, 0);
    const detail::MutexLock lock(spare().mutex);
    spare().numbers.push_back(number_);
  }

  bool is_open() const { return number_ >= 0; }
  std::string path_in(const std::string& process) const { return absl::StrCat("/proc/", process, "/fd/", number_); }

  // Replaces the content. The path stays the same, and a reader sees either the old or the new content.
  absl::Status replace(const std::string& content) {
    if (!is_open()) number_ = take_spare();
    // The content goes into a new file. dup3() then moves that file to the old descriptor in one step.
    const int next = memfd_create("penstock-access", MFD_CLOEXEC);
    const bool is_ready = next >= 0 &&
                          write(next, content.data(), content.size()) == static_cast<ssize_t>(content.size()) &&
                          (!is_open() || dup3(next, number_, O_CLOEXEC) >= 0);
    absl::Status status = is_ready ? absl::OkStatus() : absl::ErrnoToStatus(errno, "cannot keep a key in memory");
    if (is_ready && !is_open()) {
      number_ = next;
    } else if (next >= 0) {
      close(next);
    }
    return status;
  }

 private:
  struct Spare {
    detail::Mutex mutex;
    std::vector<int> numbers;
  };
  // The list is never destroyed, because servers may stop while the process exits.
  static Spare& spare() {
    static auto* const all = new Spare;
    return *all;
  }
  static int take_spare() {
    const detail::MutexLock lock(spare().mutex);
    if (spare().numbers.empty()) return -1;
    const int number = spare().numbers.back();
    spare().numbers.pop_back();
    return number;
  }

  int number_ = -1;
};

// Older versions of gRPC log an error for each failed handshake, so a stranger could flood the log. They also log one
// whenever a peer uses an address that is not in the certificate, although that is normal here. Later versions log
// through Abseil instead.
void quieten_handshakes() {
#if GRPC_CPP_VERSION_MAJOR == 1 && GRPC_CPP_VERSION_MINOR < 65
  gpr_set_log_function([](gpr_log_func_args* line) {
    const bool is_about_tls = absl::EndsWith(line->file, "/ssl_transport_security.cc") ||
                              absl::EndsWith(line->file, "/tls_security_connector.cc");
    detail::log(is_about_tls ? LogLevel::kDebug : LogLevel::kWarning, "gRPC", line->message);
  });
#endif
}

// A client gets the authority too, because otherwise gRPC loads those of the system.
#if GRPC_CPP_VERSION_MAJOR == 1 && GRPC_CPP_VERSION_MINOR < 83
void set_certificates(tls::TlsChannelCredentialsOptions& options, const Access& own) {
  options.set_certificate_provider(std::make_shared<tls::StaticDataCertificateProvider>(
      own.authority, std::vector<tls::IdentityKeyCertPair>{{own.key, own.certificate}}));
  options.watch_root_certs();
  options.watch_identity_key_cert_pairs();
}

tls::TlsServerCredentialsOptions server_options(std::shared_ptr<tls::CertificateProviderInterface> identity) {
  tls::TlsServerCredentialsOptions options(std::move(identity));
  options.watch_identity_key_cert_pairs();
  return options;
}
#else
void set_certificates(tls::TlsChannelCredentialsOptions& options, const Access& own) {
  const auto provider = std::make_shared<tls::InMemoryCertificateProvider>();
  absl::Status status = provider->UpdateRoot(own.authority);
  status.Update(provider->UpdateIdentityKeyCertPair({tls::IdentityKeyOrSignerCertPair{own.key, own.certificate}}));
  if (!status.ok())  // then each handshake fails
    detail::log(LogLevel::kError, "access", absl::StrCat("gRPC refuses the access file: ", status.message()));
  options.set_root_certificate_provider(provider);
  options.set_identity_certificate_provider(provider);
}

tls::TlsServerCredentialsOptions server_options(std::shared_ptr<tls::CertificateProviderInterface> identity) {
  return *tls::TlsServerCredentialsOptions::Create(std::move(identity));  // fails only for null
}
#endif

// Checks the certificates of a server during the handshake, with Credentials::check_server(). gRPC calls it.
class ServerVerifier final : public tls::ExternalCertificateVerifier {
 public:
  ServerVerifier(Credentials own, Role role) : own_(std::move(own)), role_(role) {}

  bool Verify(tls::TlsCustomVerificationCheckRequest* request, std::function<void(grpc::Status)> /*later*/,
              grpc::Status* result) override {
    const grpc::string_ref chain = request->peer_cert_full_chain();
    const absl::Status status = own_.check_server({chain.data(), chain.size()}, role_).status();
    if (status.ok()) {
      *result = grpc::Status::OK;
    } else {
      *result = {grpc::StatusCode::UNAUTHENTICATED,
                 absl::StrCat(std::string(kCauseBegins), "its ", status.message(), std::string(kCauseEnds))};
    }
    return true;
  }
  void Cancel(tls::TlsCustomVerificationCheckRequest* /*request*/) override {}

 private:
  const Credentials own_;
  const Role role_;
};

bool is_in_date(const Holder& holder) { return check_dates(holder, wall_now(), "").ok(); }

// Returns why `next` must not replace `current`, or an empty string. `wanted` is the role that the process needs. The
// text has no clock time, so that a log can tell whether it is new.
std::string objection_to(const Access& next, const Access& current, Role wanted, const Credentials& own) {
  const Holder& holder = next.holder;
  if (holder.role != current.holder.role && holder.role != wanted) {
    return "has another role. Use the access file of a " + name_of(wanted);
  }
  if (!is_in_date(current.holder) || own.has_revoked(current.holder)) return "";  // nothing is lost
  if (wall_now() < holder.begins) return "is not valid before " + in_words(holder.begins);
  if (wall_now() > holder.expires) return "expired at " + in_words(holder.expires);
  return own.has_revoked(holder) && !replaces_authority(current, next) ? "was revoked" : "";
}

void log_exposure(const Access& access) {
  if (!access.warning.empty()) detail::log(LogLevel::kWarning, "access", access.warning);
}

// Returns the channel whose handshake succeeds, or null. Tries `second` only if `first` fails or is slow.
std::shared_ptr<grpc::Channel> first_to_answer(const std::shared_ptr<grpc::Channel>& first,
                                               const std::shared_ptr<grpc::Channel>& second) {
  // `first` is tried alone for kHeadStart, and the function gives up after kChoiceTimeout.
  constexpr std::chrono::milliseconds kHeadStart{500};
  constexpr std::chrono::milliseconds kChoiceTimeout{2000};
  const auto advance = [](grpc::Channel& channel) {  // a channel makes progress only while it is watched
    if (const auto state = channel.GetState(true); state < GRPC_CHANNEL_READY) {
      channel.WaitForStateChange(state, std::chrono::system_clock::now() + std::chrono::milliseconds(20));
    }
    return channel.GetState(false);
  };
  const auto begin = std::chrono::steady_clock::now();
  for (auto now = begin; now < begin + kChoiceTimeout; now = std::chrono::steady_clock::now()) {
    const auto of_first = advance(*first);
    if (of_first == GRPC_CHANNEL_READY) return first;
    const bool has_failed = of_first == GRPC_CHANNEL_TRANSIENT_FAILURE;
    if (!has_failed && now < begin + kHeadStart) continue;
    const auto of_second = advance(*second);
    if (of_second == GRPC_CHANNEL_READY) return second;
    if (has_failed && of_second == GRPC_CHANNEL_TRANSIENT_FAILURE) break;
  }
  return nullptr;
}

}  // namespace

// The state that all copies of one Credentials object share. The members before the mutex do not change after the
// construction.
struct Credentials::State {
  // Makes `next` the present access, and updates the files in memory that servers and child processes read.
  absl::Status take(Access&& next) PENSTOCK_REQUIRES(mutex) {
    if (for_server.is_open() && next.certificate != access->certificate) {
      if (absl::Status status = for_server.replace(next.key + "\n" + next.certificate); !status.ok()) return status;
    }
    if (last_usable.is_open()) {
      if (absl::Status status = last_usable.replace(text_of(next)); !status.ok()) return status;
    }
    access = std::make_shared<const Access>(std::move(next));
    return absl::OkStatus();
  }

  std::string path;
  Role role = Role::kClient;  // the role that the process needs
  // The access file had this address when it was first read.
  std::string first_address;
  std::string default_address;  // the default address of the container image
  MemoryFile content;           // the text of from_text()
  detail::Mutex mutex;
  std::shared_ptr<const Access> access PENSTOCK_GUARDED_BY(mutex);
  std::string reached PENSTOCK_GUARDED_BY(mutex);  // the last choice between these addresses
  std::string remark PENSTOCK_GUARDED_BY(mutex);   // added to errors if neither address has answered
  Revoked revoked PENSTOCK_GUARDED_BY(mutex);
  MemoryFile for_server PENSTOCK_GUARDED_BY(mutex);  // gRPC changes the certificate of a server only through files
  // Child processes read the last usable content of the access file here.
  MemoryFile last_usable PENSTOCK_GUARDED_BY(mutex);
};

absl::StatusOr<Credentials> Credentials::from_file(const std::string& path, Role role, std::string token,
                                                   const std::string& last_usable) {
  Credentials made(std::move(token));
  if (path.empty()) return made;
  made.state_ = std::make_shared<State>();
  made.state_->path = file_at(path, role);
  made.state_->role = role;
  auto access = read_access(last_usable.empty() ? made.state_->path : last_usable);
  if (!access.ok() && !last_usable.empty()) access = read_access(made.state_->path);  // /proc may hide the parent
  if (!access.ok()) return access.status();
  log_exposure(*access);
  made.state_->first_address = access->address;
  if (const char* const address = std::getenv("PENSTOCK_DEFAULT_SCHEDULER")) {
    made.state_->default_address = proto_address::complete(address).value_or("");
  }
  const detail::MutexLock lock(made.state_->mutex);
  made.state_->access = std::make_shared<const Access>(*std::move(access));
  return made;
}

absl::StatusOr<Credentials> Credentials::from_text(const std::string& text, std::string token) {
  auto access = parse_access(text);
  if (!access.ok()) return access.status();
  Credentials made(std::move(token));
  made.state_ = std::make_shared<State>();
  if (absl::Status status = made.state_->content.replace(text); !status.ok()) return status;
  made.state_->path = made.state_->content.path_in(std::to_string(getpid()));
  const detail::MutexLock lock(made.state_->mutex);
  made.state_->access = std::make_shared<const Access>(*std::move(access));
  return made;
}

Credentials Credentials::without_token() const {
  Credentials other = *this;
  other.token_.clear();
  return other;
}

std::string Credentials::path() const { return state_ ? state_->path : ""; }

// A path below /proc/ names a MemoryFile from from_text(), possibly that of a parent process.
bool Credentials::is_renewable() const { return state_ && !state_->path.starts_with("/proc/"); }

std::shared_ptr<const Access> Credentials::access() const {
  const detail::MutexLock lock(state_->mutex);
  return state_->access;
}

std::string Credentials::last_usable_path() const {
  if (!is_renewable()) return "";
  const detail::MutexLock lock(state_->mutex);
  MemoryFile& file = state_->last_usable;
  if (!file.is_open() && !file.replace(text_of(*state_->access)).ok()) return "";
  return file.path_in(std::to_string(getpid()));
}

// Reads the access file, and takes its content if that is new and usable. It never returns UNAUTHENTICATED, which
// refresh() reserves for the certificate in use.
absl::Status Credentials::read_again() const {
  auto next = read_access(state_->path);
  if (absl::IsUnauthenticated(next.status())) return absl::InvalidArgumentError(next.status().message());
  if (!next.ok()) return next.status();
  const std::shared_ptr<const Access> current = access();
  // The same text has another expiry date when a later authority in it has become valid.
  if (text_of(*next) == text_of(*current) && next->holder.expires == current->holder.expires) return absl::OkStatus();
  if (const std::string why = objection_to(*next, *current, state_->role, *this); !why.empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat("cannot use the access file ", state_->path, ": ", next->holder.in_words(), " ", why));
  }
  log_exposure(*next);
  const detail::MutexLock lock(state_->mutex);
  return state_->take(*std::move(next));
}

absl::Status Credentials::refresh() const {
  if (!state_) return absl::OkStatus();
  if (absl::Status file = is_renewable() ? read_again() : absl::OkStatus(); !file.ok()) return file;
  absl::Status status = check_dates(access()->holder, wall_now(), "this machine");
  if (status.ok() || !is_renewable()) return status;
  return {status.code(), absl::StrCat("cannot use the access file ", state_->path, ": ", status.message())};
}

std::string Credentials::current_address(const std::string& address) const {
  if (!state_ || (!address.empty() && address != state_->first_address)) return address;
  const std::string now = access()->address;
  return now.empty() ? address : now;
}

std::string Credentials::preferred_to(const std::string& address) const {
  if (!state_ || state_->default_address.empty() || current_address(address) != state_->default_address) return "";
  const std::string in_file = proto_address::complete(access()->address).value_or("");
  return in_file == state_->default_address ? "" : in_file;
}

std::string Credentials::reached_address(const std::string& address) const {
  if (preferred_to(address).empty()) return current_address(address);
  const detail::MutexLock lock(state_->mutex);
  return state_->reached.empty() ? address : state_->reached;
}

void Credentials::set_revoked(Revoked names) const {
  if (!state_) return;
  const detail::MutexLock lock(state_->mutex);
  state_->revoked = std::move(names);
}

bool Credentials::has_revoked(const Holder& holder) const {
  if (!state_) return false;
  const detail::MutexLock lock(state_->mutex);
  return is_revoked(holder, state_->revoked);
}

std::shared_ptr<grpc::Channel> Credentials::connect(const std::string& address, Role server) const {
  if (!state_) return proto_channel::connect(address);
  quieten_handshakes();
  const auto channel_to = [&](const std::string& target) {
    tls::TlsChannelCredentialsOptions options;
    set_certificates(options, *access());
    options.set_verify_server_certs(false);  // the verifier does it, and can say what is wrong
    options.set_check_call_host(false);
    options.set_certificate_verifier(tls::ExternalCertificateVerifier::Create<ServerVerifier>(*this, server));
    return grpc::CreateCustomChannel(target, tls::TlsCredentials(options), proto_channel::client_arguments());
  };
  if (server != Role::kScheduler) return channel_to(address);
  const std::string preferred = preferred_to(address);
  if (preferred.empty()) return channel_to(current_address(address));

  // There are two candidates: the address in the access file, and the default of the container image.
  const auto first = channel_to(preferred);
  const auto second = channel_to(address);
  const auto chosen = first_to_answer(first, second);
  const detail::MutexLock lock(state_->mutex);
  state_->remark = chosen ? "" : absl::StrCat(" (tried ", preferred, " from the access file first)");
  if (chosen) {
    state_->reached = chosen == first ? preferred : address;
    return chosen;
  }
  // Neither has answered yet, but a slow handshake may still succeed. So take the first one that has not failed. If
  // both have failed, the caller gets the error of the first.
  const bool is_first_hopeless = first->GetState(false) == GRPC_CHANNEL_TRANSIENT_FAILURE;
  if (is_first_hopeless && second->GetState(false) == GRPC_CHANNEL_TRANSIENT_FAILURE) return first;
  state_->reached = is_first_hopeless ? address : preferred;
  return is_first_hopeless ? second : first;
}

absl::StatusOr<Holder> Credentials::check_server(std::string_view chain, Role server) const {
  auto holder = verify(chain, access()->authority, Use::kListens);
  if (!holder.ok()) return holder;
  // An admin may act as a worker. The workers of Client::local() do that.
  if (holder->role != server && (server != Role::kWorker || holder->role != Role::kAdmin)) {
    return absl::UnauthenticatedError(
        absl::StrCat(holder->in_words(), " is not that of a ", name_of(server), ". Check the address"));
  }
  if (has_revoked(*holder)) return absl::UnauthenticatedError(holder->in_words() + " was revoked");
  if (absl::Status dates = check_dates(*holder, wall_now(), "this machine"); !dates.ok()) return dates;
  return holder;
}

absl::Status Credentials::check_user_of_server(const grpc::ClientContext& call) const {
  if (has_secret() || call.peer().starts_with("unix:")) return absl::OkStatus();
  return proto_access::check_user_of_server(proto_service::peer_in_words(call.peer()));
}

void Credentials::show(grpc::ClientContext& context) const {
  if (!state_) proto_token::show(context, token_);
}

std::string Credentials::distrust_in(const grpc::Status& status) const {
  if (!state_) return "";
  const std::string& text = status.error_message();
  if (status.error_code() == grpc::StatusCode::UNAUTHENTICATED) return text;
  if (const std::size_t begin = text.find(kCauseBegins); begin != std::string::npos) {
    const std::string cause = text.substr(begin + kCauseBegins.size());
    return cause.substr(0, cause.find(kCauseEnds));
  }
  if (absl::StrContains(text, "wrong version number") || absl::StrContains(text, "WRONG_VERSION_NUMBER")) {
    return "it does not use TLS, but this process has an access file. Start the scheduler with --access, or connect "
           "without the access file";
  }
  return "";
}

std::string Credentials::explain(const grpc::Status& status) const {
  if (std::string cause = distrust_in(status); !cause.empty()) return cause;
  if (state_ && absl::StrContains(status.error_message(), "ALPN")) {
    return "it is not a port for clients and workers. They connect to 8786 by default, and not to the dashboard";
  }
  if (state_ && absl::StrContains(status.error_message(), "Handshake read failed")) {
    return "it closed the connection during the TLS handshake, as a scheduler without --access does";
  }
  if (!state_) return status.error_message();
  const detail::MutexLock lock(state_->mutex);
  return status.error_message() + state_->remark;
}

absl::StatusOr<std::shared_ptr<grpc::ServerCredentials>> Credentials::for_server() const {
  quieten_handshakes();
  const detail::MutexLock lock(state_->mutex);
  const Access& own = *state_->access;
  if (absl::Status status = state_->for_server.replace(own.key + "\n" + own.certificate); !status.ok()) return status;
  const std::string file = state_->for_server.path_in("self");
  // One file has both the key and the certificate, and gRPC reads it again every second.
  auto options = server_options(std::make_shared<tls::FileWatcherCertificateProvider>(file, file, 1));
  // The Gate verifies the peer's certificate before a call can send anything, and tells the peer what is wrong.
  options.set_cert_request_type(GRPC_SSL_REQUEST_CLIENT_CERTIFICATE_BUT_DONT_VERIFY);
  return tls::TlsServerCredentials(options);
}

// The first certificate is the one whose key the peer has used in the handshake.
std::string chain_of(const grpc::AuthContext* peer) {
  if (peer == nullptr) return "";
  std::string chain;
  for (const char* part : {GRPC_X509_PEM_CERT_PROPERTY_NAME, GRPC_X509_PEM_CERT_CHAIN_PROPERTY_NAME}) {
    for (const grpc::string_ref& pem : peer->FindPropertyValues(part)) chain.append(pem.data(), pem.size());
    if (chain.empty()) break;
  }
  return chain;
}

bool replaces_authority(const Access& before, const Access& after) {
  const Use use = before.holder.role == Role::kScheduler ? Use::kListens : Use::kConnects;
  return before.authority != after.authority && !verify(before.certificate, after.authority, use).ok();
}

}  // namespace penstock::proto_access
