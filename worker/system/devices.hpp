// Several workers may share a machine with several GPUs, and each must use only its own. A worker's resources can name
// them, as in "gpu=[0,1]", and these names are called units. The supervisor uses this file to set CUDA_VISIBLE_DEVICES
// for each worker process. The executor uses it to find CUDA's number for the GPU of a task.
#pragma once

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <string>

#include "proto/resources.hpp"
#include "worker/system/environment.hpp"

namespace penstock::worker {

inline constexpr const char* kVisibleDevices = "CUDA_VISIBLE_DEVICES";

inline std::optional<std::string> visible_devices() {
  const char* const list = std::getenv(kVisibleDevices);  // NOLINT(concurrency-mt-unsafe): Penstock never sets it
  return list != nullptr ? std::optional<std::string>(list) : std::nullopt;
}

// Returns the number that CUDA has for the GPU with this name, if that is known. `visible` is CUDA_VISIBLE_DEVICES:
// with "2,3", the GPU "3" has the number 1. Workers that are threads of one process see the same GPUs, so the number
// may differ from the position among a worker's units.
inline std::optional<unsigned> device_number(const std::string& name, const std::optional<std::string>& visible) {
  unsigned number = 0;
  if (!visible) return absl::SimpleAtoi(name, &number) ? std::optional(number) : std::nullopt;
  for (const absl::string_view listed : absl::StrSplit(*visible, ',')) {
    if (absl::StripAsciiWhitespace(listed) == name) return number;
    ++number;
  }
  return std::nullopt;
}

// Returns whether the resources name a GPU that is not in `visible`, a value of CUDA_VISIBLE_DEVICES.
inline bool names_other_gpus(const std::string& resources, const std::string& visible) {
  const auto all = proto_resources::parse_with_units(resources);
  return all.ok() && all->units.contains("gpu") &&
         !std::ranges::includes(proto_resources::units_of("[" + visible + "]"), all->units.at("gpu"));
}

// Returns CUDA_VISIBLE_DEVICES if the resource "gpu" has named units. If it has none, but `hides_others` is set, the
// value is empty, so that the process sees no GPU.
inline Variables device_variables(const std::string& resources, bool hides_others) {
  const auto all = proto_resources::parse_with_units(resources);
  if (all.ok() && all->units.contains("gpu"))
    return {{kVisibleDevices, proto_resources::names_of(all->units.at("gpu"))}};
  return hides_others ? Variables{{kVisibleDevices, ""}} : Variables();
}

}  // namespace penstock::worker
