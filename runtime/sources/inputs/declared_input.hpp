// A source must not read a file that a sink of its own graph writes, for example when it reads "*.csv" and the sink
// writes "out.csv". A source of lines or records therefore calls declare_input() to tell the graph which files it
// reads. node_files.hpp compares them with the files of the sinks.
#pragma once

#include <filesystem>
#include <string>
#include <system_error>

#include "runtime/graph/node_files.hpp"
#include "runtime/sources/inputs/source_pattern.hpp"

namespace penstock::detail {

// Gives the graph a function that says whether the source would read a path. That function interprets the source's own
// path at each call, because the program may create the file or folder after it has created the source.
inline void declare_input(NodeBase& source, FileSetup setup) {
  setup.loop = {};  // the graph must not keep the loop alive
  const auto finds = [setup](const std::string& path) {
    std::error_code missing;
    return std::filesystem::equivalent(setup.path, path, missing) || pattern_of(setup).finds(path);
  };
  declare_input(source, DeclaredInput{setup.subject(), finds});
}

}  // namespace penstock::detail
