#include "penstock/shard.hpp"

#include <cstddef>
#include <string>

#include "penstock/error.hpp"

namespace penstock {

void Shard::check(const char* call) const {
  const std::string subject = std::string(call) + ": shard.";
  const std::size_t all = count.at_least(1, subject + "count");
  const std::size_t own = index.at_least(0, subject + "index");
  if (own < all) return;
  throw Error(subject + "index is " + std::to_string(own) + ", but it counts from 0, so it must be less than " +
              std::to_string(all));
}

}  // namespace penstock
