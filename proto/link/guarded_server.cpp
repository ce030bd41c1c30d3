#include "proto/link/guarded_server.hpp"

#include <utility>

#include "proto/link/channel.hpp"
#include "proto/link/token.hpp"

namespace penstock::proto_service {
namespace {

// Ends a call without reading anything.
class Refusal final : public Call {
 public:
  static void start(AcceptedPtr accepted, const grpc::Status& status) {
    (new Refusal(std::move(accepted)))->finish(status);
  }

 private:
  explicit Refusal(AcceptedPtr accepted) : Call(std::move(accepted)) {}
};

}  // namespace

GuardedServer::GuardedServer(std::unique_ptr<Listener> listener, GuardedOptions options)
    : options_(std::move(options)), listener_(std::move(listener)) {}

absl::StatusOr<std::unique_ptr<GuardedServer>> GuardedServer::start(std::unique_ptr<Listener> listener,
                                                                    GuardedOptions options) {
  std::unique_ptr<GuardedServer> made(new GuardedServer(std::move(listener), std::move(options)));
  grpc::ServerBuilder builder;
  builder.RegisterAsyncGenericService(&made->service_);
  // Must come before the other arguments, because gRPC uses the first value.
  builder.AddChannelArgument(GRPC_ARG_MAX_CONNECTION_IDLE_MS, static_cast<int>(made->options_.idle_timeout.count()));
  proto_channel::each_server_argument([&](const char* name, int value) { builder.AddChannelArgument(name, value); });
  builder.SetMaxReceiveMessageSize(proto_limits::kMaxMessageBytes);  // otherwise gRPC uses its default
  auto acceptor = builder.experimental().AddExternalConnectionAcceptor(
      grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD, grpc::InsecureServerCredentials());
  auto queue = builder.AddCompletionQueue();
  made->queue_ = queue.get();
  made->poller_ = std::make_shared<proto_link::Poller>(std::move(queue));
  made->server_ = builder.BuildAndStart();
  made->poller_->start(made->options_.threads);
  if (!made->server_) return absl::InternalError("gRPC could not start a server. Its own messages above say why");
  made->accept();
  made->listener_->start(std::move(acceptor), made->options_.dropped);
  return made;
}

void GuardedServer::stop(std::chrono::milliseconds patience) {
  listener_->stop();
  if (!server_) return;
  server_->Shutdown(std::chrono::system_clock::now() + patience);
  detail::UniqueLock lock(mutex_);
  changed_.wait(lock.native(), [this]() PENSTOCK_REQUIRES(mutex_) { return calls_ == 0; });
}

void GuardedServer::accept() {
  {
    const detail::MutexLock lock(mutex_);
    ++calls_;
  }
  next_ = std::make_unique<Accepted>();
  next_->counted = {nullptr, [this](void*) {
                      const detail::MutexLock lock(mutex_);
                      if (--calls_ == 0) changed_.notify_all();
                    }};
  service_.RequestCall(&next_->context, &next_->stream, queue_, queue_, accepting_.start());
}

void GuardedServer::accepted(bool ok) {
  AcceptedPtr call = std::move(next_);
  if (!ok) return;  // the server stops
  accept();
  const std::string peer = call->context.peer();
  if (!proto_token::is_shown(call->context, options_.token)) {
    if (options_.refused) options_.refused(peer);
    return Refusal::start(std::move(call),
                          {grpc::StatusCode::UNAUTHENTICATED,
                           "the token is missing or wrong: set PENSTOCK_TOKEN to the scheduler's token"});
  }
  listener_->trust(peer);
  const auto method = options_.methods.find(call->context.method());
  if (method == options_.methods.end())
    return Refusal::start(std::move(call), {grpc::StatusCode::UNIMPLEMENTED, "there is no such method"});
  method->second(std::move(call));
}

}  // namespace penstock::proto_service
