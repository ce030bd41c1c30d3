// Visits the program and the shared libraries that the dynamic linker has loaded.
#pragma once

#include <link.h>

#include <cstddef>

namespace penstock::detail {

#if defined(__SANITIZE_THREAD__) && defined(__clang__)
// For a report, this sanitizer stops all instrumented code and then takes the lock of dl_iterate_phdr(). So no such code may run
// in the callback. Without that lock, this variant does not allow a concurrent dlclose().
struct ModuleInfos {
  static constexpr std::size_t kMost = 1024;
  dl_phdr_info all[kMost];  // NOLINT: the functions of std::array would be instrumented
  std::size_t count = 0;
};

[[clang::disable_sanitizer_instrumentation]] inline int note_module(dl_phdr_info* info, std::size_t, void* data) {
  auto* const infos = static_cast<ModuleInfos*>(data);
  infos->all[infos->count] = *info;
  return ++infos->count == ModuleInfos::kMost ? 1 : 0;
}

template <class Visit>
void for_each_module(Visit visit) {
  ModuleInfos infos;
  dl_iterate_phdr(&note_module, &infos);
  for (std::size_t i = 0; i < infos.count && !visit(infos.all[i]);) ++i;
}
#else
// Calls visit() for each module until it returns true.
template <class Visit>
void for_each_module(Visit visit) {
  dl_iterate_phdr(
      [](dl_phdr_info* info, std::size_t, void* data) -> int { return (*static_cast<Visit*>(data))(*info) ? 1 : 0; },
      &visit);
}
#endif

}  // namespace penstock::detail
