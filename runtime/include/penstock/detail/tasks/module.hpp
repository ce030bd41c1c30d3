// Identifies code across processes. A module is the program or one of its shared libraries, identified by its build-id.
// Code is identified by its offset in a module. Function names would not work, because they are not unique. All
// functions are thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <typeinfo>

#include "penstock/detail/export.hpp"

namespace penstock::detail {

struct CodeReference {
  std::string build_id;  // raw bytes; empty if the module was linked without one
  std::uint64_t offset = 0;
};

struct LoadedModule {
  std::string build_id;  // raw bytes
  std::string name;      // file name without folders
  std::string path;      // path for reading its symbols
  std::uintptr_t base = 0;
};

// The module that contains `address`, which may be code or data.
PENSTOCK_EXPORT std::optional<LoadedModule> module_of(const void* address);

// The same without an allocation, for signal handlers.
struct ModuleView {
  std::string_view build_id;
  std::string_view path;  // empty for the program
  std::uintptr_t base = 0;
};
PENSTOCK_EXPORT std::optional<ModuleView> view_module_of(std::uintptr_t address);

// The loaded module with this build-id.
PENSTOCK_EXPORT std::optional<LoadedModule> find_module(std::string_view build_id);

// Returns the module and offset of the code at `address`. Throws std::runtime_error if it is not in a module with a
// build-id. Cached.
PENSTOCK_EXPORT CodeReference reference_to_code(const void* address);

// Returns the address of the code, or null if its module is not loaded or has no executable code there. Cached.
PENSTOCK_EXPORT const void* find_code(const CodeReference& reference);

// Returns a name such as "increment" or "geometry::area", or "code at app+0x1234" if the module has no symbols.
PENSTOCK_EXPORT std::string name_of_code(const void* address);

// Returns a name such as "Scale" or "lambda at main.cpp:12", or "lambda(double) in main" if the location is unknown.
// `pretty` is the pretty_name() of the type: see lambda_location.hpp.
PENSTOCK_EXPORT std::string name_of_class(const std::type_info& type, std::string_view pretty);

// Returns the readable form of a mangled name, or the name itself if it is not mangled.
PENSTOCK_EXPORT std::string demangle(const char* mangled);

PENSTOCK_EXPORT std::string to_hex(std::string_view bytes);

}  // namespace penstock::detail
