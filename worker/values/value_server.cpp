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
#include "proto/link/guarded_server.hpp"
#include "proto/link/listener.hpp"
#include "proto/own_addresses.hpp"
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

proto_service::Warnings& warnings() {
  static auto* const all = new proto_service::Warnings(log(), "value port");
  return *all;
}

// Sends one value. gRPC finishes each write when the reader has room for more, so there is one piece at a time.
class ReadCall final : public proto_service::RequestCall<v1::ReadValue> {
 public:
  ReadCall(proto_service::AcceptedPtr accepted, const ValueStore& values)
      : RequestCall(std::move(accepted)), values_(values) {}

 private:
  void requested(v1::ReadValue&& wanted) override {
    if (wanted.name().empty() && holder().role != proto_access::Role::kAdmin) {
      const std::string why = holder().in_words() + " may not read values of other clients";
      warnings().warn("refused a call: " + why, std::chrono::steady_clock::now());
      return finish({grpc::StatusCode::PERMISSION_DENIED, why});
    }
    const ValueStore::Value value = values_.find({TaskId{wanted.task()}, wanted.attempt()});
    if (!value || (!wanted.name().empty() && value->name() != wanted.name())) {
      return finish({grpc::StatusCode::NOT_FOUND, "this worker no longer has the value"});
    }
    left_ = value->bytes();
    left_.view.remove_prefix(std::min<std::uint64_t>(wanted.offset(), left_.view.size()));
    piece_bytes_ = proto_limits::piece_size(wanted.piece_bytes(), proto_limits::kValuePieceBytes);
    write_piece();
  }

  void on_written(bool ok) override { ok ? write_piece() : finish(grpc::Status::CANCELLED); }

  void write_piece() {
    if (left_.view.empty()) return finish(grpc::Status::OK);
    const std::size_t size = std::min(left_.view.size(), piece_bytes_);
    piece_ = piece_of({left_.view.substr(0, size), left_.owner});
    left_.view.remove_prefix(size);
    write_part(piece_);
  }

  const ValueStore& values_;
  Bytes left_;
  std::size_t piece_bytes_ = 0;
  grpc::ByteBuffer piece_;  // used by the pending write
};

}  // namespace

ValueServer::ValueServer(std::unique_ptr<proto_service::GuardedServer> server, std::string address)
    : server_(std::move(server)), address_(std::move(address)) {}
ValueServer::~ValueServer() = default;

std::shared_ptr<proto_link::Poller> ValueServer::poller() const { return server_->poller(); }

absl::StatusOr<std::unique_ptr<ValueServer>> ValueServer::start(std::shared_ptr<ValueStore> values,
                                                                const std::string& host,
                                                                const proto_access::Credentials& credentials,
                                                                std::chrono::milliseconds read_timeout) {
  // The system's functions want "::1" where gRPC wants "[::1]".
  const std::string address(absl::StripSuffix(absl::StripPrefix(host, "["), "]"));
  auto listener = proto_service::Listener::open(address, 0, log(), "value port");
  if (!listener.ok()) return listener.status();
  const std::uint16_t port = (*listener)->port();
  const auto read = [values](proto_service::AcceptedPtr call) { (new ReadCall(std::move(call), *values))->start(); };
  const proto_service::Method method{{proto_access::Role::kClient, proto_access::Role::kWorker}, "read values", read};
  // Without a secret, only a scheduler with --allow-insecure has workers at other addresses than loopback.
  auto server =
      proto_service::GuardedServer::start(*std::move(listener), {.credentials = credentials,
                                                                 .methods = {{"/penstock.v1.Values/Read", method}},
                                                                 .read_timeout = read_timeout,
                                                                 .allow_insecure = !proto_address::is_loopback(host)});
  if (!server.ok()) return server.status();
  values->open();
  return std::unique_ptr<ValueServer>(new ValueServer(*std::move(server), absl::StrCat(host, ":", port)));
}

}  // namespace penstock::worker
