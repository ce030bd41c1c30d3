// Shows each worker process only its own GPUs.
#pragma once

#include <algorithm>
#include <string>

#include "proto/resources.hpp"
#include "worker/system/environment.hpp"

namespace penstock::worker {

inline constexpr const char* kVisibleDevices = "CUDA_VISIBLE_DEVICES";

// Returns whether the resources name a GPU that is not in this list.
inline bool names_other_gpus(const std::string& resources, const std::string& visible) {
  const auto all = proto_resources::parse_with_units(resources);
  return all.ok() && all->units.contains("gpu") &&
         !std::ranges::includes(proto_resources::units_of("[" + visible + "]"), all->units.at("gpu"));
}

// Returns CUDA_VISIBLE_DEVICES if the resource "gpu" has named units. If it has none, but `hides_others` is set, the value is
// empty, so that the process sees no GPU.
inline Variables device_variables(const std::string& resources, bool hides_others) {
  const auto all = proto_resources::parse_with_units(resources);
  if (all.ok() && all->units.contains("gpu"))
    return {{kVisibleDevices, proto_resources::names_of(all->units.at("gpu"))}};
  return hides_others ? Variables{{kVisibleDevices, ""}} : Variables();
}

}  // namespace penstock::worker
