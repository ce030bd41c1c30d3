// Tells the scheduler which versions of this program's own libraries its tasks need.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "cluster.pb.h"
#include "penstock/detail/mutex.hpp"
#include "penstock/detail/tasks/libraries.hpp"
#include "penstock/detail/tasks/stage.hpp"

namespace penstock::client {

// Adds the names and build-ids of these libraries to each plan. It lists them again only after a library was loaded or
// unloaded. Thread-safe.
class OwnBuild {
 public:
  explicit OwnBuild(bool is_exact) : is_exact_(is_exact) {}

  // Adds the libraries to the plan. Named tasks are not this program's code, so its libraries do not count for them.
  void add_to(v1::PlanDefinition& plan) {
    const auto is_named = [](const std::string& module) { return module.starts_with(detail::kNamedTask); };
    if (std::all_of(plan.modules().begin(), plan.modules().end(), is_named)) return;
    const std::uint64_t now = detail::library_generation();
    const detail::MutexLock lock(mutex_);
    if (std::exchange(generation_, now) != now) libraries_ = detail::own_libraries();
    plan.set_exact_build(is_exact_);
    for (const detail::Library& library : libraries_) {
      v1::Version& version = *plan.add_libraries();
      version.set_name(library.name);
      version.set_id(library.build_id);
    }
  }

 private:
  const bool is_exact_;
  detail::Mutex mutex_;
  std::uint64_t generation_ PENSTOCK_GUARDED_BY(mutex_) = detail::library_generation();
  std::vector<detail::Library> libraries_ PENSTOCK_GUARDED_BY(mutex_) = detail::own_libraries();
};

}  // namespace penstock::client
