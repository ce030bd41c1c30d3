// The error with which a shard ends when the number of shards has changed.
#pragma once

#include <exception>

#include "penstock/error.hpp"

namespace penstock::detail {

// Other shards have taken the place of this one. The store logs that, so nobody else logs it as a failure or an outage.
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
