// Values that clients publish by name. The scheduler knows only the names: it forwards a request to the client that has
// published the value. A large value stays on its worker, and the answer says where.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/core/event.hpp"
#include "cluster.pb.h"
#include "penstock/detail/cell.hpp"
#include "penstock/detail/mutex.hpp"
#include "proto/values/shared_bytes.hpp"

namespace penstock::client {

class Driver;

// Thread-safe.
class Published {
 public:
  explicit Published(Driver& driver) : driver_(driver) {}

  // Publishes the value of the cell, until it is withdrawn. `done` is called once, on any thread.
  void publish(const std::string& name, std::string signature, detail::CellPtr value,
               std::function<void(absl::Status)> done);
  void withdraw(const std::string& name);

  // A request for the value of another client.
  struct Query {
    detail::Mutex mutex;
    std::weak_ptr<Question> question PENSTOCK_GUARDED_BY(mutex) = {};  // without an answer
    bool dropped PENSTOCK_GUARDED_BY(mutex) = false;
  };
  using QueryPtr = std::shared_ptr<Query>;
  // `got` is called at most once, on any thread, with the encoded value.
  using Got = std::function<void(absl::StatusOr<proto_values::Bytes>)>;
  void get(const std::string& name, const std::string& signature, const QueryPtr& query, Got got);
  // The value is not needed any more.
  void drop(Query& query);

  // Another client wants a value of this one.
  void asked(v1::AskedValue&& asked);

 private:
  void ask(v1::ClusterRequest request, const QueryPtr& query,
           std::function<void(absl::StatusOr<v1::ClusterAnswer>)> answer);
  void answered(const std::string& name, const detail::CellPtr& value, bool is_published);
  void give(v1::GivenValue given, const detail::CellPtr& value, bool lost);

  Driver& driver_;
  detail::Mutex mutex_;
  std::map<std::string, detail::CellPtr> values_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::client
