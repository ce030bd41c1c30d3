// Looks up function names in the symbol table of an ELF file, for messages.
#pragma once

#include <cstdint>
#include <string>

namespace penstock::detail {

// Returns the mangled name of the function at `offset` from the base of the module in `path`, or "" if the file has no
// symbols or cannot be read. Reads the file on each call.
std::string function_symbol(const std::string& path, std::uint64_t offset);

}  // namespace penstock::detail
