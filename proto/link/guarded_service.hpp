// A gRPC service that accepts only calls with the right token.
//
// The services that gRPC generates read the request before they call any code of ours. So an unknown client could make
// the server store a message of the maximum size. This service checks the token first, and reads nothing before that.
#pragma once

#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/impl/codegen/proto_utils.h>

#include <functional>
#include <map>
#include <string>
#include <utility>

#include "proto/link/token.hpp"

namespace penstock::proto_service {

// One call, which reads and writes messages as bytes. It deletes itself in OnDone().
using Call = grpc::ServerGenericBidiReactor;

// Ends a call without reading anything.
class Refusal final : public Call {
 public:
  explicit Refusal(const grpc::Status& status) { Finish(status); }
  void OnDone() override { delete this; }
};

// A call with one request, which is read first.
template <class Request>
class RequestCall : public Call {
 public:
  RequestCall() { StartRead(&read_); }
  void OnDone() override { delete this; }

 protected:
  // Called on a gRPC thread. Must end the call with answer() or Finish(). It can write messages before Finish().
  virtual void requested(Request&& request) = 0;

  template <class Response>
  void answer(const Response& response) {
    bool owned = false;
    const grpc::Status status = grpc::SerializationTraits<Response>::Serialize(response, &written_, &owned);
    if (!status.ok()) return Finish(status);
    StartWriteAndFinish(&written_, {}, grpc::Status::OK);
  }

 private:
  void OnReadDone(bool ok) final {
    Request request;
    if (!ok) return Finish({grpc::StatusCode::CANCELLED, "the request did not arrive"});
    if (!grpc::SerializationTraits<Request>::Deserialize(&read_, &request).ok()) {
      return Finish({grpc::StatusCode::INVALID_ARGUMENT, "the request is not a message of Penstock's protocol"});
    }
    requested(std::move(request));
  }

  grpc::ByteBuffer read_;
  grpc::ByteBuffer written_;
};

class GuardedService final : public grpc::CallbackGenericService {
 public:
  using Start = std::function<Call*(grpc::CallbackServerContext&)>;
  using Methods = std::map<std::string, Start>;  // by path, such as "/penstock.v1.Values/Read"
  using PeerCallback = std::function<void(const std::string& peer)>;

  // Calls `trusted` for each call with the right token, and `refused` for each other one, on gRPC's threads. An empty token
  // allows all calls.
  GuardedService(std::string token, Methods methods, PeerCallback trusted, PeerCallback refused = nullptr)
      : token_(std::move(token)),
        methods_(std::move(methods)),
        trusted_(std::move(trusted)),
        refused_(std::move(refused)) {}

  Call* CreateReactor(grpc::GenericCallbackServerContext* context) override {
    if (!proto_token::is_shown(*context, token_)) {
      if (refused_) refused_(context->peer());
      return new Refusal({grpc::StatusCode::UNAUTHENTICATED,
                          "the token is missing or wrong: set PENSTOCK_TOKEN to the scheduler's token"});
    }
    trusted_(context->peer());
    const auto method = methods_.find(context->method());
    if (method == methods_.end()) return new Refusal({grpc::StatusCode::UNIMPLEMENTED, "there is no such method"});
    return method->second(*context);
  }

 private:
  const std::string token_;
  const Methods methods_;
  const PeerCallback trusted_;
  const PeerCallback refused_;
};

}  // namespace penstock::proto_service
