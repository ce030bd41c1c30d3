#include "scheduler/service.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "proto/limits.hpp"
#include "proto/link/channel.hpp"

namespace penstock::scheduler {
namespace {

using proto_service::AcceptedPtr;
using proto_service::RequestCall;

class ExitCall final : public RequestCall<v1::WorkerExit> {
 public:
  ExitCall(AcceptedPtr accepted, Driver& driver) : RequestCall(std::move(accepted)), driver_(driver) {}

 private:
  void requested(v1::WorkerExit&& exit) override {
    driver_.exited(std::move(exit));
    answer(v1::WorkerExitAck());
  }

  Driver& driver_;
};

class HostCall final : public RequestCall<v1::HostReport> {
 public:
  HostCall(AcceptedPtr accepted, Driver& driver) : RequestCall(std::move(accepted)), driver_(driver) {}

 private:
  void requested(v1::HostReport&& report) override {
    driver_.reported(std::move(report), [this](const grpc::Status& status, const v1::HostOrders& orders) {
      status.ok() ? answer(orders) : finish(status);
    });
  }

  Driver& driver_;
};

class LauncherCall final : public RequestCall<v1::LauncherReport> {
 public:
  LauncherCall(AcceptedPtr accepted, Driver& driver) : RequestCall(std::move(accepted)), driver_(driver) {}

 private:
  void requested(v1::LauncherReport&& report) override {
    v1::LauncherOrders orders;
    const grpc::Status status = driver_.reported(report, orders);
    status.ok() ? answer(orders) : finish(status);
  }

  Driver& driver_;
};

// Sends a program to a host. gRPC finishes each write when the host has room for more.
class ProgramCall final : public RequestCall<v1::ProgramName> {
 public:
  ProgramCall(AcceptedPtr accepted, const Driver& driver) : RequestCall(std::move(accepted)), driver_(driver) {}

 private:
  void requested(v1::ProgramName&& name) override {
    std::optional<absl::Cord> bytes = driver_.program(name.sha256());
    if (!bytes) return finish({grpc::StatusCode::NOT_FOUND, "the scheduler does not have this program"});
    bytes_ = *std::move(bytes);
    offset_ = std::min<std::uint64_t>(name.offset(), bytes_.size());
    piece_bytes_ = proto_limits::piece_size(name.piece_bytes(), proto_limits::kProgramPieceBytes);
    write_piece();
  }

  void on_written(bool ok) override { ok ? write_piece() : finish(grpc::Status::CANCELLED); }

  void write_piece() {
    if (offset_ == bytes_.size()) return finish(grpc::Status::OK);
    v1::ProgramPiece piece;
    piece.set_offset(offset_);
    piece.set_bytes(std::string(bytes_.Subcord(offset_, piece_bytes_)));
    offset_ += piece.bytes().size();
    bool owned = false;
    piece_.Clear();  // gRPC aborts if the buffer is still in use
    grpc::SerializationTraits<v1::ProgramPiece>::Serialize(piece, &piece_, &owned);
    write_part(piece_);
  }

  const Driver& driver_;
  absl::Cord bytes_;
  std::size_t offset_ = 0;
  std::size_t piece_bytes_ = 0;
  grpc::ByteBuffer piece_;  // used by the pending write
};

class LoginCall final : public RequestCall<v1::LoginRequest> {
 public:
  LoginCall(AcceptedPtr accepted, LogIn log_in) : RequestCall(std::move(accepted)), log_in_(std::move(log_in)) {}

 private:
  void requested(v1::LoginRequest&& /*request*/) override { answer(log_in_(holder())); }

  const LogIn log_in_;
};

template <class Kind>
auto starter(Driver& driver) {
  return [&driver](AcceptedPtr call) { (new Kind(std::move(call), driver))->start(); };
}

}  // namespace

proto_service::Methods methods_of(Driver& driver, LogIn log_in) {
  using enum proto_access::Role;
  const auto client = [&driver](AcceptedPtr call) { ClientPeer::start(driver, std::move(call)); };
  const auto worker = [&driver](AcceptedPtr call) { WorkerPeer::start(driver, std::move(call)); };
  const auto login = [log_in](AcceptedPtr call) { (new LoginCall(std::move(call), log_in))->start(); };
  // A worker has a client for its tasks, which core/rights.cpp restricts.
  return {{proto_channel::kClientSession, {{kClient, kWorker}, "submit tasks", client}},
          {proto_channel::kWorkerSession, {{kWorker}, "register as a worker", worker}},
          {"/penstock.v1.Cluster/ReportExit", {{kWorker}, "report the end of a worker", starter<ExitCall>(driver)}},
          {"/penstock.v1.Cluster/HostPrograms", {{kWorker}, "run uploaded programs", starter<HostCall>(driver)}},
          {"/penstock.v1.Cluster/LaunchWorkers", {{kWorker}, "start workers", starter<LauncherCall>(driver)}},
          {"/penstock.v1.Cluster/ReadProgram", {{kWorker}, "read uploaded programs", starter<ProgramCall>(driver)}},
          {"/penstock.v1.Cluster/LogIn", {{kClient}, "open the dashboard", login}}};
}

}  // namespace penstock::scheduler
