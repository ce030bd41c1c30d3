// Runs a gRPC server that checks who calls before it reads any request, so that strangers cannot use the cluster or
// fill its memory. It also cancels open calls that are too slow, or whose certificate is no longer trusted.
#include "proto/link/guarded_server.hpp"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/link/channel.hpp"
#include "proto/link/refusals.hpp"
#include "proto/link/renewal.hpp"
#include "proto/link/token.hpp"

namespace penstock::proto_service {
namespace {

// Each certificate has its own line in the log, unless there are more than this in a second.
constexpr std::size_t kMaxRefusalLines = 16;

// The listener ticks once a second. A longer gap than this is a pause of the process.
constexpr std::chrono::seconds kLongestTickGap{2};

// Moves the start of a wait by a pause of this process, unless the call has just changed it.
void postpone_wait(std::atomic<Accepted::Clock::time_point>& since, Accepted::Clock::duration pause,
                   Accepted::Clock::time_point now) {
  auto seen = since.load();
  if (seen != Accepted::kNever) since.compare_exchange_strong(seen, std::min(seen + pause, now));
}

// Ends a call without reading anything.
class Refusal final : public Call {
 public:
  static void start(AcceptedPtr accepted, const grpc::Status& status) {
    (new Refusal(std::move(accepted)))->finish(status);
  }

 private:
  explicit Refusal(AcceptedPtr accepted) : Call(std::move(accepted)) {}
};

// Returns the session key in the call's metadata, or an empty string if it has none.
std::string session_key_of(const Accepted& call) {
  constexpr std::size_t kMaxKeyBytes = 64;
  const auto& metadata = call.context.client_metadata();
  const auto found = metadata.find(proto_link::kSessionKey);
  if (found == metadata.end() || found->second.size() > kMaxKeyBytes) return "";
  return {found->second.data(), found->second.size()};
}

std::string drop_line(const Accepted& call, const proto_access::Holder& holder, const std::string& why) {
  return absl::StrCat("dropped a call from ", peer_in_words(call.context.peer()),
                      holder.has_certificate() ? " with " + holder.in_words() : "", ": ", why);
}

}  // namespace

GuardedServer::GuardedServer(std::unique_ptr<Listener> listener, GuardedOptions options)
    : options_(std::move(options)),
      gate_(options_.credentials),
      listener_(std::move(listener)),
      warnings_(listener_->log(), listener_->name()) {}

absl::StatusOr<std::unique_ptr<GuardedServer>> GuardedServer::start(std::unique_ptr<Listener> listener,
                                                                    GuardedOptions options) {
  std::unique_ptr<GuardedServer> made(new GuardedServer(std::move(listener), std::move(options)));
  proto_channel::protect_generator();
  grpc::ServerBuilder builder;
  builder.RegisterAsyncGenericService(&made->service_);
  // This argument must come before the others, because gRPC uses the first value.
  builder.AddChannelArgument(GRPC_ARG_MAX_CONNECTION_IDLE_MS, static_cast<int>(made->options_.idle_timeout.count()));
  proto_channel::each_server_argument([&](const char* name, int value) { builder.AddChannelArgument(name, value); });
  builder.SetMaxReceiveMessageSize(proto_limits::kMaxMessageBytes);  // otherwise gRPC uses its default
  const auto acceptor_with = [&builder](std::shared_ptr<grpc::ServerCredentials> credentials) {
    return builder.experimental().AddExternalConnectionAcceptor(
        grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD, std::move(credentials));
  };
  // A server with TLS takes plain connections too, so that it can tell them why it refuses their calls. The listener
  // is a little less patient than gRPC, which would close a connection without a message.
  Listener::Options listening{.plain = acceptor_with(grpc::InsecureServerCredentials()),
                              .dropped = made->options_.dropped,
                              .tick =
                                  [server = made.get()] {
                                    server->cancel_distrusted();
                                    server->cancel_slow();
                                  },
                              .patience = made->options_.idle_timeout * 8 / 10};
  if (made->options_.credentials.uses_tls()) {
    auto tls = made->options_.credentials.for_server();
    if (!tls.ok()) return tls.status();
    listening.tls = acceptor_with(*std::move(tls));
  }
  if (!made->options_.credentials.has_secret() && !made->options_.allow_insecure)
    listening.other_users = acceptor_with(proto_access::Gate::mark_for_other_users());
  auto queue = builder.AddCompletionQueue();
  made->queue_ = queue.get();
  made->poller_ = std::make_shared<proto_link::Poller>(std::move(queue));
  made->server_ = builder.BuildAndStart();
  made->poller_->start(made->options_.threads);
  if (!made->server_) return absl::InternalError("gRPC could not start a server. Its own messages above say why");
  made->accept();
  made->listener_->start(std::move(listening));
  return made;
}

void GuardedServer::stop(std::chrono::milliseconds patience) {
  listener_->stop();
  if (!server_) return;
  server_->Shutdown(std::chrono::system_clock::now() + patience);
  detail::UniqueLock lock(mutex_);
  changed_.wait(lock.native(), [this]() PENSTOCK_REQUIRES(mutex_) { return calls_ == 0; });
}

// Asks gRPC for the next call, which arrives in accepted().
void GuardedServer::accept() {
  {
    const detail::MutexLock lock(mutex_);
    ++calls_;
  }
  next_ = std::make_unique<Accepted>();
  // This pointer owns nothing. Its deleter runs when the call is destroyed, so that stop() can wait for all calls.
  next_->counted = {nullptr, [this](void*) {
                      const detail::MutexLock lock(mutex_);
                      if (--calls_ == 0) changed_.notify_all();
                    }};
  Accepted& next = *next_;  // start() hands next_ over to the poller
  service_.RequestCall(&next.context, &next.stream, queue_, queue_, accepting_.start());
}

// Handles a new call: it identifies the caller, checks that its role allows the method, and then starts the method.
void GuardedServer::accepted(bool ok) {
  AcceptedPtr call = std::move(next_);
  if (!ok) return;  // the server stops
  accept();
  // This trailer lets the peer tell the server's own answers from those of a proxy.
  call->context.AddTrailingMetadata(proto_link::kOwnAnswer, "1");
  absl::StatusOr<proto_access::Caller> identified = gate_.identify(call->context);
  if (!identified.ok()) return refuse(std::move(call), identified.status());
  const auto caller = std::make_shared<const proto_access::Caller>(*std::move(identified));
  const proto_access::Holder& holder = caller->holder;
  const auto method = options_.methods.find(call->context.method());
  if (method != options_.methods.end() && holder.role != proto_access::Role::kAdmin &&
      !method->second.roles.contains(holder.role)) {
    return refuse(std::move(call), absl::PermissionDeniedError(absl::StrCat(
                                       holder.in_words(), " may not ", method->second.purpose,
                                       ". Use the access file of a ", name_of(*method->second.roles.begin()))));
  }
  // From here on, the listener no longer treats the connection as that of a stranger.
  listener_->trust(call->context.peer(), holder.has_certificate() ? holder.in_words() : "");
  if (call->context.method() == proto_link::kRenew) {
    // A renewal has no messages. So a Refusal serves to send its status, even if that is OK.
    const grpc::Status status = renew(session_key_of(*call), caller);
    return Refusal::start(std::move(call), status);
  }
  if (method == options_.methods.end())
    return Refusal::start(std::move(call), {grpc::StatusCode::UNIMPLEMENTED, "there is no such method"});
  call->expires = holder.expires;
  call->holder = holder;
  list(*call, caller);
  method->second.start(std::move(call));
}

// Ends the call with this error, and logs it. Each problem with a certificate gets its own line once a second. All
// other refusals go through warnings_, which limits their rate.
void GuardedServer::refuse(AcceptedPtr call, const absl::Status& why) {
  const std::string reason(why.message());
  const std::string peer = call->context.peer();
  const std::string line = absl::StrCat("refused a connection from ", peer_in_words(peer), ": ",
                                        reason.starts_with("the token") ? "wrong token" : reason);
  bool is_news = false;
  if (reason.starts_with("certificate")) {
    const detail::MutexLock lock(mutex_);
    is_news = refusals_.size() < kMaxRefusalLines && refusals_.insert(reason).second;
  }
  if (is_news) {
    listener_->log().warn("{}: {}", listener_->name(), line);
  } else {
    warnings_.warn(line, Warnings::Clock::now());
  }
  listener_->note_refusal(peer);
  options_.dropped();
  Refusal::start(std::move(call), {static_cast<grpc::StatusCode>(why.code()), reason});
}

void GuardedServer::list(Accepted& call, CallerPtr caller) {
  call.silent_since = Accepted::Clock::now();
  // The deleter of this pointer removes the call from admitted_ when the call is destroyed.
  call.listed = {&call, [this](Accepted* ended) {
                   const detail::MutexLock lock(mutex_);
                   admitted_.erase(ended);
                 }};
  const detail::MutexLock lock(mutex_);
  admitted_.emplace(&call, Admitted{std::move(caller), session_key_of(call)});
}

// Moves the open call with this session key to the caller's certificate: see renewal.hpp.
grpc::Status GuardedServer::renew(const std::string& session_key, const CallerPtr& caller) {
  const detail::MutexLock lock(mutex_);
  for (auto& [call, admitted] : admitted_) {
    if (session_key.empty() || !proto_token::equal(session_key, admitted.session_key)) continue;
    // The session keeps the rights of its role.
    if (!caller->holder.has_certificate() || caller->holder.role != call->holder.role) {
      return {grpc::StatusCode::FAILED_PRECONDITION,
              "the session needs a certificate with the role " + name_of(call->holder.role)};
    }
    admitted.caller = caller;
    call->expires = caller->holder.expires;
    return grpc::Status::OK;
  }
  return {grpc::StatusCode::NOT_FOUND, "the scheduler does not know this session"};
}

// Cancels the open calls that the gate would no longer accept. It collects the doubtful callers, identifies them again,
// and then applies the verdicts to the calls that still exist.
void GuardedServer::cancel_distrusted() {
  std::map<CallerPtr, absl::StatusOr<proto_access::Caller>> verdicts;
  {
    const detail::MutexLock lock(mutex_);
    for (const auto& [call, admitted] : admitted_) {
      if (gate_.doubts(*admitted.caller)) verdicts.try_emplace(admitted.caller);
    }
  }
  if (verdicts.empty()) return;
  for (auto& [caller, verdict] : verdicts) verdict = gate_.identify(caller->chain);  // slow, so without the lock
  std::vector<std::string> lines;
  {
    const detail::MutexLock lock(mutex_);
    for (auto next = admitted_.begin(); next != admitted_.end();) {
      const auto each = next++;
      auto& [call, admitted] = *each;
      const auto found = verdicts.find(admitted.caller);
      if (found == verdicts.end()) continue;
      if (found->second.ok()) {
        admitted.caller = std::make_shared<const proto_access::Caller>(*found->second);
        continue;
      }
      const absl::Status& why = found->second.status();
      lines.push_back(absl::IsPermissionDenied(why) ? drop_line(*call, admitted.caller->holder, "it was revoked")
                                                    : drop_line(*call, {}, std::string(why.message())));
      call->is_distrusted = true;
      call->context.TryCancel();
      admitted_.erase(each);
    }
  }
  for (const std::string& line : lines) listener_->log().warn("{}: {}", listener_->name(), line);
}

// Cancels the calls whose first message is overdue, or whose peer does not read. It runs once a second, so it also
// resets the refusals that were logged in this second.
void GuardedServer::cancel_slow() {
  const auto now = Accepted::Clock::now();
  const auto pause = awake_.advance(now, kLongestTickGap);
  std::vector<std::string> lines;
  {
    const detail::MutexLock lock(mutex_);
    refusals_.clear();
    std::erase_if(admitted_, [&](const auto& each) {
      Accepted& call = *each.first;
      postpone_wait(call.silent_since, pause, now);
      postpone_wait(call.unread_since, pause, now);
      const bool is_silent = call.silent_since.load() < now - options_.idle_timeout;
      if (!is_silent && call.unread_since.load() >= now - options_.read_timeout) return false;
      lines.push_back(drop_line(call, each.second.caller->holder,
                                is_silent ? "it did not send its first message in time" : "it reads too slowly"));
      call.context.TryCancel();
      return true;
    });
  }
  for (const std::string& line : lines) {
    warnings_.warn(line, now);
    options_.dropped();
  }
}

std::vector<proto_access::Holder> GuardedServer::holders() {
  std::vector<proto_access::Holder> all;
  const detail::MutexLock lock(mutex_);
  for (const auto& [call, admitted] : admitted_) {
    if (call->holder.has_certificate()) all.emplace_back(admitted.caller->holder).expires = call->expires;
  }
  return all;
}

}  // namespace penstock::proto_service
