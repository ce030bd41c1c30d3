// Rules for the calls that hosts and launchers make to the scheduler again and again.
#pragma once

#include <grpcpp/grpcpp.h>

#include <memory>

#include "proto/link/channel.hpp"
#include "worker/supervisor/supervisor.hpp"

namespace penstock::worker {

// Reads the access file again first.
inline std::shared_ptr<grpc::Channel> connect_anew(const SupervisorOptions& worker) {
  worker.credentials.refresh().IgnoreError();  // the last usable certificate may still work
  return worker.credentials.connect(worker.settings.scheduler);
}

// Returns whether trying again does not help. It does if somebody can renew a certificate or correct a clock.
inline bool is_refusal(const SupervisorOptions& worker, const grpc::Status& status) {
  return proto_channel::is_final(status.error_code()) && worker.credentials.distrust_in(status).empty();
}

}  // namespace penstock::worker
