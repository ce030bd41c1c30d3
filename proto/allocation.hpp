// A task can require resources of its worker, such as half a GPU. The scheduler decides what the task gets, and tells
// the worker. This file has the types in which both count resources, and converts them to and from messages. A *unit*
// is one named item of a resource, such as a particular GPU. For example, half of the GPU "0" is the amount {"GPU":
// 500} with the units {"GPU": {"0": 500}}. This header does not depend on protobuf.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

namespace penstock::proto_resources {

inline constexpr std::size_t kMostUnits = 1024;  // the most units of one resource

// One whole resource or unit, in thousandths.
inline constexpr std::int64_t kWhole = 1000;

using Resources = std::map<std::string, std::int64_t>;  // by name, in thousandths
using Units = std::map<std::string, Resources>;         // by resource: its named units, with the amount of each

// The resources that one task has on its worker.
struct Allocation {
  Resources amounts = {};
  Units units = {};  // only of resources whose units have names
};
using AllocationPtr = std::shared_ptr<const Allocation>;  // null if a task takes no resources

// Fills a repeated penstock.v1.Resource.
template <typename Messages>
void encode(const Resources& amounts, const Units& units, Messages& to) {
  for (const auto& [name, amount] : amounts) {
    auto& resource = *to.Add();
    resource.set_name(name);
    resource.set_thousandths(amount);
    const auto named = units.find(name);
    if (named == units.end()) continue;
    for (const auto& [unit, part] : named->second) {
      auto& message = *resource.add_units();
      message.set_name(unit);
      message.set_thousandths(part);
    }
  }
}

// Reads a repeated penstock.v1.Resource.
template <typename Messages>
Allocation allocation_of(const Messages& messages) {
  Allocation allocation;
  for (const auto& resource : messages) {
    allocation.amounts[resource.name()] = resource.thousandths();
    for (const auto& unit : resource.units()) allocation.units[resource.name()][unit.name()] = unit.thousandths();
  }
  return allocation;
}

}  // namespace penstock::proto_resources
