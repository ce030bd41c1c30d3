#include "worker/supervisor/preload.hpp"

#include <link.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <span>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "penstock/detail/tasks/module.hpp"
#include "runtime/tasks/elf_symbols.hpp"

// A program that is linked statically has no such section, and is no extension.
#pragma weak _DYNAMIC

namespace penstock::worker {
namespace {

// The value of LD_PRELOAD that the tasks should see.
constexpr const char* kOwnPreload = "PENSTOCK_OWN_PRELOAD";

}  // namespace

bool contains_penstock(const std::string& path) { return detail::has_section(path, PENSTOCK_WORKER_SECTION); }

Variables preload_variables(const std::vector<std::string>& libraries, const Surroundings& surroundings) {
  const auto extension = std::ranges::find_if(libraries, contains_penstock);
  if (extension == libraries.end()) return {};
  // The runtime of a sanitizer must stay first. Libraries are initialised in the reverse order of this list.
  const std::string own(surroundings.value_of("LD_PRELOAD"));
  return {{"LD_PRELOAD", absl::StrCat(own, ":", *extension, ":", absl::StrJoin(libraries.begin(), extension, ":"))},
          {kOwnPreload, own}};
}

// NOLINTBEGIN(concurrency-mt-unsafe): the process has no other thread yet
bool continue_preloaded_library(void (*running)()) {
  const char* const own = std::getenv(kOwnPreload);
  const auto module = detail::view_module_of(reinterpret_cast<std::uintptr_t>(running));
  if (own == nullptr || !module || module->path.empty()) return false;
  if (*own == '\0') {
    unsetenv("LD_PRELOAD");
  } else {
    setenv("LD_PRELOAD", own, 1);
  }
  unsetenv(kOwnPreload);

  // The linker has put the initialisers of later files, such as static libraries of the application, after the running one.
  std::uintptr_t begin = 0;
  std::size_t bytes = 0;
  for (const ElfW(Dyn)* entry = static_cast<const ElfW(Dyn)*>(_DYNAMIC); entry->d_tag != DT_NULL; ++entry) {
    if (entry->d_tag == DT_INIT_ARRAY) begin = module->base + entry->d_un.d_ptr;
    if (entry->d_tag == DT_INIT_ARRAYSZ) bytes = entry->d_un.d_val;
  }
  using Initialiser = void (*)(int argc, char** argv, char** variables);
  std::array<char*, 2> arguments{program_invocation_name, nullptr};
  bool is_due = false;
  // NOLINTNEXTLINE(performance-no-int-to-ptr): the dynamic linker has addresses as numbers
  for (void (*const each)() : std::span(reinterpret_cast<void (**)()>(begin), bytes / sizeof running)) {
    if (is_due) reinterpret_cast<Initialiser>(each)(1, arguments.data(), environ);
    is_due = is_due || each == running;
  }
  return true;
}
// NOLINTEND(concurrency-mt-unsafe)

}  // namespace penstock::worker
