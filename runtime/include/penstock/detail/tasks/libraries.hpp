// Lists the shared libraries of this process. They decide what a task computes, but the program's build-id does not
// cover them. All functions are thread-safe.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "penstock/detail/export.hpp"

namespace penstock::detail {

struct Library {
  std::string name;      // its soname, or else its file name; the same on all machines
  std::string build_id;  // raw bytes, of the loaded version; a hash of the file if it was linked without one
  std::string path;      // absolute; empty if the file was replaced or deleted after it was loaded
  bool is_own = false;   // it is neither in the system's folders nor a runtime library of the compiler
};

// Returns a number that changes whenever a library is loaded or unloaded.
PENSTOCK_EXPORT std::uint64_t library_generation();

// Returns all loaded libraries, also indirect ones and those from dlopen(), ordered by name. This reads /proc.
PENSTOCK_EXPORT std::vector<Library> loaded_libraries();
// Returns the loaded libraries for which `is_own` is set, ordered by name.
PENSTOCK_EXPORT std::vector<Library> own_libraries();

// Identifies the program together with the own ones among these libraries, in raw bytes. Without any, it is the
// program's build-id.
PENSTOCK_EXPORT std::string build_identity(const std::vector<Library>& libraries);

}  // namespace penstock::detail
