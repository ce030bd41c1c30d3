#include "worker/values/value_server.hpp"

#include <google/protobuf/io/coded_stream.h>
#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "cluster.pb.h"
#include "proto/limits.hpp"
#include "proto/link/channel.hpp"
#include "proto/link/guarded_service.hpp"
#include "proto/link/listener.hpp"
#include "worker/log.hpp"

namespace penstock::worker {
namespace {

using proto_values::Bytes;

// Returns a slice that refers to the bytes and keeps them alive.
grpc::Slice slice_of(const Bytes& bytes) {
  const auto release = [](void* owner) { delete static_cast<std::shared_ptr<const void>*>(owner); };
  return grpc::Slice(const_cast<char*>(bytes.view.data()), bytes.view.size(), release,
                     new std::shared_ptr<const void>(bytes.owner));
}

// Encodes a ValuePiece exactly as protobuf does, but without copying the bytes.
grpc::ByteBuffer piece_of(const Bytes& bytes) {
  constexpr std::uint8_t kBytesTag = v1::ValuePiece::kBytesFieldNumber << 3 | 2;
  std::array<std::uint8_t, 11> head{kBytesTag};
  const std::uint8_t* end =
      google::protobuf::io::CodedOutputStream::WriteVarint64ToArray(bytes.view.size(), head.data() + 1);
  const std::array<grpc::Slice, 2> slices{grpc::Slice(head.data(), static_cast<std::size_t>(end - head.data())),
                                          slice_of(bytes)};
  return grpc::ByteBuffer(slices.data(), slices.size());
}

// Sends one value. gRPC finishes each write when the reader has room for more, so there is one piece at a time.
class ReadCall final : public proto_service::RequestCall<v1::ReadValue> {
 public:
  explicit ReadCall(const ValueStore& values) : values_(values) {}

 private:
  void requested(v1::ReadValue&& wanted) override {
    const ValueStore::Value value = values_.find({TaskId{wanted.task()}, wanted.attempt()});
    if (!value || (!wanted.name().empty() && value->name() != wanted.name())) {
      return Finish({grpc::StatusCode::NOT_FOUND, "this worker no longer has the value"});
    }
    left_ = value->bytes();
    write();
  }

  void OnWriteDone(bool ok) override { ok ? write() : Finish(grpc::Status::CANCELLED); }

  void write() {
    if (left_.view.empty()) return Finish(grpc::Status::OK);
    const std::size_t size = std::min(left_.view.size(), proto_limits::kValuePieceBytes);
    piece_ = piece_of({left_.view.substr(0, size), left_.owner});
    left_.view.remove_prefix(size);
    StartWrite(&piece_);
  }

  const ValueStore& values_;
  Bytes left_;
  grpc::ByteBuffer piece_;  // used by the pending write
};

}  // namespace

struct ValueServer::Parts {
  Parts(std::shared_ptr<const ValueStore> of_values, std::string token,
        std::unique_ptr<proto_service::Listener> of_readers)
      : values(std::move(of_values)),
        listener(std::move(of_readers)),
        service(std::move(token),
                {{"/penstock.v1.Values/Read", [this](grpc::CallbackServerContext&) { return new ReadCall(*values); }}},
                [this](const std::string& peer) { listener->trust(peer); }) {}
  ~Parts() {
    listener->stop();
    if (!server) return;
    server->Shutdown(std::chrono::system_clock::now());
    server->Wait();
  }

  const std::shared_ptr<const ValueStore> values;
  const std::unique_ptr<proto_service::Listener> listener;
  proto_service::GuardedService service;
  std::unique_ptr<grpc::Server> server;
};

ValueServer::ValueServer(std::unique_ptr<Parts> parts, std::string address)
    : parts_(std::move(parts)), address_(std::move(address)) {}
ValueServer::~ValueServer() = default;

absl::StatusOr<std::unique_ptr<ValueServer>> ValueServer::start(std::shared_ptr<ValueStore> values,
                                                                const std::string& host, const std::string& token) {
  // The system's functions want "::1" where gRPC wants "[::1]".
  const std::string address(absl::StripSuffix(absl::StripPrefix(host, "["), "]"));
  auto listener = proto_service::Listener::open(address, 0, log(), "value port");
  if (!listener.ok()) return listener.status();
  const std::uint16_t port = (*listener)->port();
  auto parts = std::make_unique<Parts>(values, token, *std::move(listener));
  grpc::ServerBuilder builder;
  builder.RegisterCallbackGenericService(&parts->service);
  proto_channel::each_server_argument([&](const char* name, int value) { builder.AddChannelArgument(name, value); });
  builder.SetMaxReceiveMessageSize(proto_limits::kMaxMessageBytes);  // otherwise gRPC uses its default
  auto acceptor = builder.experimental().AddExternalConnectionAcceptor(
      grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD, grpc::InsecureServerCredentials());
  parts->server = builder.BuildAndStart();
  if (!parts->server) return absl::InternalError("gRPC could not start a server. Its own messages above say why");
  parts->listener->start(std::move(acceptor));
  values->open();
  return std::unique_ptr<ValueServer>(new ValueServer(std::move(parts), absl::StrCat(host, ":", port)));
}

}  // namespace penstock::worker
