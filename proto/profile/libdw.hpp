// Loads libdw, the library of elfutils with which the profiler unwinds stacks (unwinder.cpp) and reads debug
// information (symbols.cpp). It is loaded with dlopen() when it is first needed, so programs also start on machines
// that lack it. Call its functions through libdw(), as in `libdw().dwfl_begin(...)`.
#pragma once

#include <dlfcn.h>
#include <elfutils/libdwfl.h>
#include <fcntl.h>
#include <sys/stat.h>

#include <string>

namespace penstock::proto_profile {

// Has a pointer to each function that the profiler needs, under that function's name. They may be called only if
// `is_complete` is set, which means that the library and all of these functions were found.
struct Libdw {
  void* const library = dlopen("libdw.so.1", RTLD_NOW | RTLD_LOCAL);
  bool is_complete = library != nullptr;

  void* find(const char* name) {
    void* const function = is_complete ? dlsym(library, name) : nullptr;
    is_complete = function != nullptr;
    return function;
  }

#define PENSTOCK_FROM_LIBDW(name) decltype(&::name) const name = reinterpret_cast<decltype(&::name)>(find(#name))
  PENSTOCK_FROM_LIBDW(dwfl_begin);
  PENSTOCK_FROM_LIBDW(dwfl_end);
  PENSTOCK_FROM_LIBDW(dwfl_build_id_find_debuginfo);
  PENSTOCK_FROM_LIBDW(dwfl_report_elf);
  PENSTOCK_FROM_LIBDW(dwfl_report_end);
  PENSTOCK_FROM_LIBDW(dwfl_module_getelf);
  PENSTOCK_FROM_LIBDW(dwfl_module_build_id);
  PENSTOCK_FROM_LIBDW(dwfl_module_addrinfo);
  PENSTOCK_FROM_LIBDW(dwfl_module_addrdie);
  PENSTOCK_FROM_LIBDW(dwfl_module_nextcu);
  PENSTOCK_FROM_LIBDW(dwarf_haspc);
  PENSTOCK_FROM_LIBDW(dwarf_tag);
  PENSTOCK_FROM_LIBDW(dwarf_child);
  PENSTOCK_FROM_LIBDW(dwarf_siblingof);
  PENSTOCK_FROM_LIBDW(dwarf_attr_integrate);
  PENSTOCK_FROM_LIBDW(dwarf_formstring);
  PENSTOCK_FROM_LIBDW(dwarf_formudata);
  PENSTOCK_FROM_LIBDW(dwarf_getsrc_die);
  PENSTOCK_FROM_LIBDW(dwarf_linesrc);
  PENSTOCK_FROM_LIBDW(dwarf_lineno);
  PENSTOCK_FROM_LIBDW(dwarf_getsrcfiles);
  PENSTOCK_FROM_LIBDW(dwarf_filesrc);
  PENSTOCK_FROM_LIBDW(dwarf_hasattr);
  PENSTOCK_FROM_LIBDW(dwfl_report_module);
  PENSTOCK_FROM_LIBDW(dwfl_linux_proc_find_elf);
  PENSTOCK_FROM_LIBDW(dwfl_attach_state);
  PENSTOCK_FROM_LIBDW(dwfl_getthread_frames);
  PENSTOCK_FROM_LIBDW(dwfl_thread_state_registers);
  PENSTOCK_FROM_LIBDW(dwfl_thread_state_register_pc);
  PENSTOCK_FROM_LIBDW(dwfl_frame_pc);
#undef PENSTOCK_FROM_LIBDW
};

inline const Libdw& libdw() {
  static const Libdw loaded;
  return loaded;
}

// Opens a program or a debug file for libdw, and returns its descriptor. Returns -1 unless it is a regular file,
// because reading a pipe or a device could block.
inline int open_regular_file(const std::string& path) {
  struct stat status {};
  if (stat(path.c_str(), &status) != 0 || !S_ISREG(status.st_mode)) return -1;
  return ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
}

}  // namespace penstock::proto_profile
