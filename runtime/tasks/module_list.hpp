// Lists the *modules* that the dynamic linker has loaded, which are the program and its shared libraries. module.cpp
// implements the list, and libraries.cpp uses it to find the name, the version and the file of each library.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "penstock/detail/tasks/module.hpp"

namespace penstock::detail {

struct ListedModule {
  LoadedModule module;
  std::string soname;                 // can be empty
  std::uintptr_t address = 0;         // an address in its mapped file
  std::vector<std::string> needed{};  // the names of the libraries that it links
};

// Returns all modules. The program comes first.
std::vector<ListedModule> list_modules();

// Like a CodeReference, but without a copy of the build-id.
struct ProgramCode {
  std::string_view build_id;
  std::uint64_t offset = 0;
};

// Returns nothing unless the address is in the code of the program itself.
std::optional<ProgramCode> code_in_program(const void* address);

}  // namespace penstock::detail
