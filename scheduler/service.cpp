#include "scheduler/service.hpp"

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
    write_piece();
  }

  void on_written(bool ok) override { ok ? write_piece() : finish(grpc::Status::CANCELLED); }

  void write_piece() {
    if (offset_ == bytes_.size()) return finish(grpc::Status::OK);
    v1::ProgramPiece piece;
    piece.set_offset(offset_);
    piece.set_bytes(std::string(bytes_.Subcord(offset_, proto_limits::kProgramPieceBytes)));
    offset_ += piece.bytes().size();
    bool owned = false;
    piece_.Clear();  // gRPC aborts if the buffer is still in use
    grpc::SerializationTraits<v1::ProgramPiece>::Serialize(piece, &piece_, &owned);
    write(piece_);
  }

  const Driver& driver_;
  absl::Cord bytes_;
  std::size_t offset_ = 0;
  grpc::ByteBuffer piece_;  // used by the pending write
};

template <class Kind>
auto starter(Driver& driver) {
  return [&driver](AcceptedPtr call) { (new Kind(std::move(call), driver))->start(); };
}

}  // namespace

proto_service::Methods methods_of(Driver& driver) {
  return {{proto_channel::kClientSession, [&](AcceptedPtr call) { ClientPeer::start(driver, std::move(call)); }},
          {proto_channel::kWorkerSession, [&](AcceptedPtr call) { WorkerPeer::start(driver, std::move(call)); }},
          {"/penstock.v1.Cluster/ReportExit", starter<ExitCall>(driver)},
          {"/penstock.v1.Cluster/HostPrograms", starter<HostCall>(driver)},
          {"/penstock.v1.Cluster/LaunchWorkers", starter<LauncherCall>(driver)},
          {"/penstock.v1.Cluster/ReadProgram", starter<ProgramCall>(driver)}};
}

}  // namespace penstock::scheduler
