// A client can upload its program together with its shared libraries, which the program then finds through
// LD_LIBRARY_PATH. But a search path that is built into the program or a library could find other versions on this
// machine first. UploadedLibraries calls this function to prevent that.
#pragma once

#include <string>

#include "worker/supervisor/program_file.hpp"

namespace penstock::worker {

// The dynamic linker searches a DT_RPATH before LD_LIBRARY_PATH, and a DT_RUNPATH after it. This function turns a
// file's DT_RPATH into a DT_RUNPATH, and returns that search path. The file must still be writable (not sealed).
//
// It changes nothing and returns an empty string if the file has no effective DT_RPATH, or is no ELF file. It does the
// same for a file without a build-id, because the hash of its bytes is its version.
std::string demote_rpath(const ProgramFile& file);

}  // namespace penstock::worker
