// A worker may run the same program as the client, but with another version of one of the program's own shared
// libraries. Its results could then differ. So the client's Driver adds the versions of these libraries to each plan,
// and the scheduler uses only workers that have the same ones.
#pragma once

#include <algorithm>
#include <atomic>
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
  // Adds the libraries to the plan, unless it has only tasks that workers know by name. Those are not this program's
  // code, so its libraries do not count for them.
  void add_to(v1::PlanDefinition& plan) {
    const auto is_named = [](const std::string& module) { return module.starts_with(detail::kNamedTask); };
    if (std::all_of(plan.modules().begin(), plan.modules().end(), is_named)) return;
    const std::uint64_t now = detail::library_generation();
    const detail::MutexLock lock(mutex_);
    if (std::exchange(generation_, now) != now) libraries_ = detail::own_libraries();
    plan.set_exact_build(true);
    for (const detail::Library& library : libraries_) {
      v1::Version& version = *plan.add_libraries();
      version.set_name(library.name);
      version.set_id(library.build_id);
    }
  }

  // Tells the scheduler which modules with tasks this program has, in a greeting or if they may have changed.
  void add_code_to(v1::ClientBatch& batch) {
    const std::uint64_t now = detail::library_generation();
    if (told_generation_.exchange(now) == now && !batch.has_hello()) return;
    v1::ClientCode& code = *batch.mutable_code();
    for (const std::string& module : modules_with_tasks()) code.add_modules(module);
  }

  // The scheduler decides the versions of the libraries that only tasks load. The client keeps them for the next scheduler.
  void note_met_libraries(const v1::ClientInbox& inbox) {
    if (inbox.met_libraries().empty()) return;
    const detail::MutexLock lock(mutex_);
    met_libraries_.MergeFrom(inbox.met_libraries());
  }
  void add_met_libraries_to(v1::ClientHello& hello) {
    const detail::MutexLock lock(mutex_);
    *hello.mutable_met_libraries() = met_libraries_;
  }

  // Returns the build-ids of the modules of this program that contain tasks.
  static std::vector<std::string> modules_with_tasks() {
    std::vector<std::string> modules;
    for (detail::Module& module : detail::task_modules()) {
      if (!module.build_id.starts_with(detail::kNamedTask)) modules.push_back(std::move(module.build_id));
    }
    return modules;
  }

 private:
  std::atomic<std::uint64_t> told_generation_{0};
  detail::Mutex mutex_;
  // This is the value of library_generation() when libraries_ was listed.
  std::uint64_t generation_ PENSTOCK_GUARDED_BY(mutex_) = detail::library_generation();
  std::vector<detail::Library> libraries_ PENSTOCK_GUARDED_BY(mutex_) = detail::own_libraries();
  google::protobuf::RepeatedPtrField<v1::Version> met_libraries_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::client
