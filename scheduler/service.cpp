#include "scheduler/service.hpp"

#include <optional>
#include <utility>

#include "proto/limits.hpp"
#include "proto/link/channel.hpp"

namespace penstock::scheduler {
namespace {

using proto_service::Call;
using proto_service::RequestCall;

class ExitCall final : public RequestCall<v1::WorkerExit> {
 public:
  explicit ExitCall(Driver& driver) : driver_(driver) {}

 private:
  void requested(v1::WorkerExit&& exit) override {
    driver_.exited(std::move(exit));
    answer(v1::WorkerExitAck());
  }

  Driver& driver_;
};

class HostCall final : public RequestCall<v1::HostReport> {
 public:
  explicit HostCall(Driver& driver) : driver_(driver) {}

 private:
  void requested(v1::HostReport&& report) override {
    driver_.reported(std::move(report), [this](const grpc::Status& status, const v1::HostOrders& orders) {
      status.ok() ? answer(orders) : Finish(status);
    });
  }

  Driver& driver_;
};

class LauncherCall final : public RequestCall<v1::LauncherReport> {
 public:
  explicit LauncherCall(Driver& driver) : driver_(driver) {}

 private:
  void requested(v1::LauncherReport&& report) override {
    v1::LauncherOrders orders;
    const grpc::Status status = driver_.reported(report, orders);
    status.ok() ? answer(orders) : Finish(status);
  }

  Driver& driver_;
};

// Sends a program to a host. gRPC finishes each write when the host has room for more.
class ProgramCall final : public RequestCall<v1::ProgramName> {
 public:
  explicit ProgramCall(const Driver& driver) : driver_(driver) {}

 private:
  void requested(v1::ProgramName&& name) override {
    std::optional<absl::Cord> bytes = driver_.program(name.sha256());
    if (!bytes) return Finish({grpc::StatusCode::NOT_FOUND, "the scheduler does not have this program"});
    bytes_ = *std::move(bytes);
    write();
  }

  void OnWriteDone(bool ok) override { ok ? write() : Finish(grpc::Status::CANCELLED); }

  void write() {
    if (offset_ == bytes_.size()) return Finish(grpc::Status::OK);
    v1::ProgramPiece piece;
    piece.set_offset(offset_);
    piece.set_bytes(std::string(bytes_.Subcord(offset_, proto_limits::kProgramPieceBytes)));
    offset_ += piece.bytes().size();
    bool owned = false;
    piece_.Clear();  // gRPC aborts if the buffer is still in use
    grpc::SerializationTraits<v1::ProgramPiece>::Serialize(piece, &piece_, &owned);
    StartWrite(&piece_);
  }

  const Driver& driver_;
  absl::Cord bytes_;
  std::size_t offset_ = 0;
  grpc::ByteBuffer piece_;  // used by the pending write
};

}  // namespace

proto_service::GuardedService::Methods methods_of(Driver& driver) {
  using Context = grpc::CallbackServerContext;
  return {{proto_channel::kClientSession, [&](Context& context) { return ClientPeer::start(driver, context); }},
          {proto_channel::kWorkerSession, [&](Context& context) { return WorkerPeer::start(driver, context); }},
          {"/penstock.v1.Cluster/ReportExit", [&](Context&) { return new ExitCall(driver); }},
          {"/penstock.v1.Cluster/HostPrograms", [&](Context&) { return new HostCall(driver); }},
          {"/penstock.v1.Cluster/LaunchWorkers", [&](Context&) { return new LauncherCall(driver); }},
          {"/penstock.v1.Cluster/ReadProgram", [&](Context&) { return new ProgramCall(driver); }}};
}

}  // namespace penstock::scheduler
