// Reads values that workers store, from shared memory if possible and otherwise over the network.
#pragma once

#include <grpcpp/grpcpp.h>

#include <atomic>
#include <chrono>
#include <functional>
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

// Returns whether this process may have lost its own network. A worker that does not answer then probably still has its values.
using IsCutOff = std::function<bool()>;

// Thread-safe. Must not be destroyed on a gRPC thread.
class ValueReader {
 public:
  explicit ValueReader(proto_access::Credentials credentials = {}) : credentials_(std::move(credentials)) {}

  // Blocks until the value has been read, however slow the link is, and continues after a broken connection.
  // It waits while `is_cut_off` returns true. Errors: NOT_FOUND if the worker no longer has the value, UNAVAILABLE if the
  // worker cannot be reached, and DATA_LOSS if the value does not have the announced size.
  absl::StatusOr<Bytes> read(const v1::KeptValue& value, const IsCutOff& is_cut_off = {});
  // Ends all current and later reads with CANCELLED.
  void cancel();

 private:
  class Reading;
  using Clock = std::chrono::steady_clock;

  // One connection to a worker, which several reads may share.
  struct Line {
    Line(std::shared_ptr<grpc::Channel> made, Clock::time_point slow) : channel(std::move(made)), slow_until(slow) {}

    const std::shared_ptr<grpc::Channel> channel;
    const Clock::time_point slow_until;                               // reads ask for small pieces
    std::atomic<Clock::time_point> heard{};                           // when the last piece of any of them arrived
    std::atomic<Clock::time_point> failed{Clock::time_point::max()};  // when a read first gave up connecting
  };
  struct Peer {
    std::shared_ptr<Line> line;
    Clock::time_point slow_until;
    std::shared_ptr<const proto_access::Access> access = {};  // that the channel shows
  };

  absl::StatusOr<Bytes> read_from_worker(const v1::KeptValue& value, const IsCutOff& is_cut_off);
  std::shared_ptr<Line> line_to(const std::string& address);
  void drop_line(const std::string& address, const Line& line, bool is_slow);
  bool connects(Line& line);
  bool is_cancelled();

  const proto_access::Credentials credentials_;
  detail::Mutex mutex_;
  std::map<std::string, Peer> peers_ PENSTOCK_GUARDED_BY(mutex_);  // at most kMaxChannels
  std::set<grpc::ClientContext*> reading_ PENSTOCK_GUARDED_BY(mutex_);
  bool cancelled_ PENSTOCK_GUARDED_BY(mutex_) = false;
};

}  // namespace penstock::proto_values
