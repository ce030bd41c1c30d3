// The shared libraries of this process. They decide what a task computes, but the program's build-id does not cover them.
// All functions are thread-safe.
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

// Changes whenever a library is loaded or unloaded.
PENSTOCK_EXPORT std::uint64_t library_generation();

// All loaded libraries, also indirect ones and those from dlopen(), ordered by name. This reads /proc.
PENSTOCK_EXPORT std::vector<Library> loaded_libraries();
// The same without the system's libraries.
PENSTOCK_EXPORT std::vector<Library> own_libraries();

// Identifies the program together with the own ones among these libraries, in raw bytes. Without any, it is the program's
// build-id.
PENSTOCK_EXPORT std::string build_identity(const std::vector<Library>& libraries);

}  // namespace penstock::detail
