// Finds the function, the source file and the line for an address in a program or a shared library, with libdw of
// elfutils. The profiler needs that to name its stacks (stack_names.hpp).
//
// The library is loaded when it is first needed. So programs do not depend on it, and start on machines that lack it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace penstock::proto_profile {

struct SourceLine {
  std::string function;  // may be mangled; empty if unknown
  std::string file;      // empty without debug information
  int line = 0;
};

// The symbols and the debug information of one program or library. It is not thread-safe.
class Symbols {
 public:
  // Whether libdw is installed.
  static bool are_available();
  // Returns null if the file cannot be read. It also returns null if the file has another build-id, which means that it
  // is not the file that the process has loaded.
  static std::unique_ptr<Symbols> open(const std::string& path, std::string_view build_id);

  virtual ~Symbols() = default;
  // Returns at least one line for an address that is relative to the file's load address. Functions that were inlined
  // there come before their callers.
  virtual std::vector<SourceLine> lines_at(std::uint64_t address) = 0;
  // Returns the function of the last of those lines. It is faster, because it reads no debug information.
  virtual std::string function_at(std::uint64_t address) = 0;
};

}  // namespace penstock::proto_profile
