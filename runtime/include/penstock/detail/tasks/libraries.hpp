// A worker must run the same code as its client. The build-id of the program does not prove that, because the shared
// libraries also decide what a task computes. These functions list the libraries of this process with their versions,
// so that processes can compare them. A library is *own* if it belongs to the application and not to the system. All
// functions are thread-safe.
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

// Returns raw bytes that identify the program together with those of the given libraries that are its own. If there is
// no such library, the result is the program's build-id.
PENSTOCK_EXPORT std::string build_identity(const std::vector<Library>& libraries);

}  // namespace penstock::detail
