// Lists the *modules* that the dynamic linker has loaded, which are the program and its shared libraries. module.cpp
// implements the list, and libraries.cpp uses it to find the name, the version and the file of each library.
#pragma once

#include <cstdint>
#include <string>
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

}  // namespace penstock::detail
