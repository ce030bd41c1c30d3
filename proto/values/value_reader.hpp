// Reads values that workers store, from shared memory if possible and otherwise over the network.
#pragma once

#include <grpcpp/grpcpp.h>

#include <chrono>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "cluster.grpc.pb.h"
#include "penstock/detail/mutex.hpp"
#include "proto/access/credentials.hpp"
#include "proto/values/shared_bytes.hpp"

namespace penstock::proto_values {

v1::SharedMemory message_of(const Location& location);
Location location_of(const v1::SharedMemory& memory);

// Returns the value if it is in shared memory of this machine. Does not wait for other processes.
absl::StatusOr<Bytes> read_here(const v1::KeptValue& value);

// Thread-safe. Must not be destroyed on a gRPC thread.
class ValueReader {
 public:
  explicit ValueReader(proto_access::Credentials credentials = {}) : credentials_(std::move(credentials)) {}

  // Blocks until the value has been read. Errors: NOT_FOUND if the worker no longer has it, UNAVAILABLE if the worker
  // cannot be reached, and DATA_LOSS if the value does not have the announced size.
  absl::StatusOr<Bytes> read(const v1::KeptValue& value);
  // Ends all current and later reads with CANCELLED.
  void cancel();

 private:
  class Reading;
  struct Peer {
    std::shared_ptr<grpc::Channel> channel;
    std::chrono::steady_clock::time_point unreachable_until;
    std::shared_ptr<const proto_access::Access> access = {};  // that the channel shows
  };

  absl::StatusOr<Bytes> read_from_worker(const v1::KeptValue& value);
  // Returns null if the address could not be reached a moment ago.
  std::shared_ptr<grpc::Channel> channel_to(const std::string& address);
  void note_unreachable(const std::string& address);
  bool connects(grpc::Channel& channel);
  bool is_cancelled();

  const proto_access::Credentials credentials_;
  detail::Mutex mutex_;
  std::map<std::string, Peer> channels_ PENSTOCK_GUARDED_BY(mutex_);  // at most kMaxChannels
  std::set<grpc::ClientContext*> reading_ PENSTOCK_GUARDED_BY(mutex_);
  bool cancelled_ PENSTOCK_GUARDED_BY(mutex_) = false;
};

}  // namespace penstock::proto_values
