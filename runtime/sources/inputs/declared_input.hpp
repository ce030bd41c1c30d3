// Tells the graph which files a source of lines or records reads, so that it can compare them with the files of sinks:
// see node_files.hpp.
#pragma once

#include <filesystem>
#include <string>
#include <system_error>

#include "runtime/graph/node_files.hpp"
#include "runtime/sources/inputs/source_pattern.hpp"

namespace penstock::detail {

// The pattern is made late, because the program may create the file or folder after the source.
inline void declare_input(NodeBase& source, FileSetup setup) {
  setup.loop = {};  // the graph must not keep the loop alive
  const auto finds = [setup](const std::string& path) {
    std::error_code missing;
    return std::filesystem::equivalent(setup.path, path, missing) || pattern_of(setup).finds(path);
  };
  declare_input(source, DeclaredInput{setup.subject(), finds});
}

}  // namespace penstock::detail
