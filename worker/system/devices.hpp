// Shows each worker process only its own GPUs.
#pragma once

#include <string>

#include "proto/resources.hpp"
#include "worker/system/environment.hpp"

namespace penstock::worker {

// Returns CUDA_VISIBLE_DEVICES if the resource "gpu" has named units. If it has none, but `hides_others` is set, the value is
// empty, so that the process sees no GPU.
inline Variables device_variables(const std::string& resources, bool hides_others) {
  constexpr const char* kVisibleDevices = "CUDA_VISIBLE_DEVICES";
  const auto all = proto_resources::parse_with_units(resources);
  if (all.ok() && all->units.contains("gpu"))
    return {{kVisibleDevices, proto_resources::names_of(all->units.at("gpu"))}};
  return hides_others ? Variables{{kVisibleDevices, ""}} : Variables();
}

}  // namespace penstock::worker
