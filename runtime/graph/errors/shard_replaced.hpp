// The number of shards of a job can change while it runs. New shards then take over the state, and each old shard ends
// with this error. It has a type of its own, so that the graph, exchange() and run() can tell this planned end from a
// real failure.
#pragma once

#include <exception>

#include "penstock/error.hpp"

namespace penstock::detail {

// The store of the snapshots has already logged the change, so other code must not log it as a failure or an outage.
class ShardReplaced : public Unavailable {
 public:
  using Unavailable::Unavailable;
};

// Whether the error is a ShardReplaced. `error` may be null.
inline bool is_shard_replaced(const std::exception_ptr& error) try {
  if (error) std::rethrow_exception(error);
  return false;
} catch (const ShardReplaced&) {
  return true;
} catch (...) {
  return false;
}

}  // namespace penstock::detail
