// Shows the scheduler this process's renewed certificate on a second connection, so that the session outlives the old
// certificate. The call blocks, so it runs on a thread of its own.
#include "proto/link/renewal.hpp"

#include <grpcpp/generic/generic_stub.h>

#include <chrono>
#include <system_error>

namespace penstock::proto_link {

Renewal::Renewal(const proto_access::Credentials& credentials, const std::string& address,
                 const std::string& session_key)
    : access_(credentials.access()) {
  context_.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(5));
  context_.AddMetadata(kSessionKey, session_key);
  try {
    result_ = std::async(std::launch::async, [this, credentials, address] { return run(credentials, address); });
  } catch (const std::system_error&) {
    // No thread could be started. A deferred future needs none, and counts as done, so result() reports the error.
    result_ = std::async(std::launch::deferred, [] {
      return absl::StatusOr<std::string>(absl::ResourceExhaustedError("this process cannot start a thread"));
    });
  }
}

Renewal::~Renewal() { context_.TryCancel(); }

bool Renewal::is_done() const { return result_.wait_for(std::chrono::seconds(0)) != std::future_status::timeout; }

absl::StatusOr<std::string> Renewal::run(const proto_access::Credentials& credentials, const std::string& address) {
  grpc::CompletionQueue queue;
  grpc::GenericStub stub(credentials.connect(address));
  const auto call = stub.PrepareCall(&context_, kRenew, &queue);
  grpc::Status status;
  void* tag = nullptr;
  bool ok = false;
  // The call has no messages. Each Next() waits for the operation before it, and the loop drains the queue.
  call->StartCall(this);
  queue.Next(&tag, &ok);
  call->Finish(&status, this);
  queue.Next(&tag, &ok);
  queue.Shutdown();
  while (queue.Next(&tag, &ok)) {
  }
  // A scheduler without this method has shown its certificate too, and never ends a session because of a date.
  if (!status.ok() && status.error_code() != grpc::StatusCode::UNIMPLEMENTED) {
    return absl::UnavailableError(credentials.explain(status));
  }
  // The result is the chain of certificates that the scheduler has shown in the handshake.
  return proto_access::chain_of(context_.auth_context().get());
}

}  // namespace penstock::proto_link
