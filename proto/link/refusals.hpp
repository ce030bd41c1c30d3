// Tells a refusal of the scheduler from the answer of a proxy that stands before it.
//
// gRPC turns the HTTP statuses 401, 403 and 404 into the codes with which the scheduler refuses a peer. But a proxy may
// give them while it only lacks a backend. So Penstock's servers mark the end of each call with a trailer.
#pragma once

#include <grpcpp/grpcpp.h>

#include "absl/strings/match.h"

namespace penstock::proto_link {

inline constexpr const char* kOwnAnswer = "penstock-answer";

// Whether the call has ended with that trailer. The call must have ended.
inline bool is_own_answer(const grpc::ClientContext& call) {
  return call.GetServerTrailingMetadata().contains(kOwnAnswer);
}

// Remembers what one process knows about its scheduler. Not thread-safe.
class Refusals {
 public:
  // The scheduler has accepted a call. From now on, the address is known to be right.
  void accepted(bool marks_answers) {
    was_accepted_ = true;
    marks_answers_ = marks_answers;
  }

  // Returns whether the status may be the scheduler's verdict on this process. Otherwise it is an outage, whatever its
  // code.
  bool counts(const grpc::Status& status, bool is_marked) const {
    if (is_marked || !was_accepted_) return true;
    // Older schedulers mark nothing. They know all methods, and never answer with an HTTP status.
    return !marks_answers_ && status.error_code() != grpc::StatusCode::UNIMPLEMENTED &&
           !absl::StrContains(status.error_message(), "http2 header with status");
  }

  // Returns whether every further call will end with this status, so that reconnecting does not help. An unreadable
  // message is not such a case, because the next ones may be readable.
  bool is_final(const grpc::Status& status, bool is_marked) const {
    const grpc::StatusCode code = status.error_code();
    return counts(status, is_marked) &&
           (code == grpc::StatusCode::FAILED_PRECONDITION || code == grpc::StatusCode::UNAUTHENTICATED ||
            code == grpc::StatusCode::PERMISSION_DENIED || code == grpc::StatusCode::UNIMPLEMENTED);
  }

 private:
  bool was_accepted_ = false;
  bool marks_answers_ = false;
};

}  // namespace penstock::proto_link
