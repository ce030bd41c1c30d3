// Lets uploaded libraries win over the search path that is built into a program or a library.
#pragma once

#include <string>

#include "worker/supervisor/program_file.hpp"

namespace penstock::worker {

// The dynamic linker searches a DT_RPATH before LD_LIBRARY_PATH, and a DT_RUNPATH after it. This turns the former into
// the latter in a file that is not sealed yet, and returns its text. Returns an empty string if the file has none, or
// is no ELF file. A file without a build-id stays unchanged too, because the hash of its bytes is its version.
std::string demote_rpath(const ProgramFile& file);

}  // namespace penstock::worker
