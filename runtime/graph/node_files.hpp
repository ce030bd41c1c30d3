// The files that nodes read and write. No source may read a file that any node of its graph writes.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "penstock/detail/graph/node.hpp"
#include "penstock/origin.hpp"

namespace penstock::detail {

// Describes the files that a source reads.
struct DeclaredInput {
  std::string subject;  // such as "from_csv('in')"
  // Whether the source would read the file, which need not exist. It may run on any thread, and outlive the source.
  std::function<bool(const std::string& path)> finds;
};

// The files of one source or sink, and what it knows about those of the other nodes. shape_mutex() guards it.
struct NodeFiles {
  using Inputs = std::vector<std::shared_ptr<const DeclaredInput>>;

  // A source uses this member and the next four.
  std::shared_ptr<const DeclaredInput> input = {};
  bool is_checked = false;
  std::vector<std::pair<std::string, std::string>> outputs_of_graph = {};  // each path, and the name of its sink
  // Each glob and the name of its sink. They are kept until the source has warned.
  std::vector<std::pair<std::string, std::string>> globs_of_graph = {};
  // Keeps the source from moving or removing this file. An empty path stands for all that no snapshot has yet. Returns
  // whether it knows the file. It may run on any thread.
  std::function<bool(const std::string& path)> keep_file = {};
  // A sink uses the last three members. It has its own list of the inputs, because a dataset still publishes files
  // while its graph is destroyed.
  std::string output = {};
  std::string glob = {};
  Inputs inputs_of_graph = {};
};

void declare_input(NodeBase& source, DeclaredInput input);

// Declares a glob for all files of a sink whose paths depend on its rows. Call it after declare_output(). The glob is
// for fnmatch() with FNM_EXTMATCH.
void declare_further_outputs(NodeBase& sink, std::string glob);

// Throws Error if the node has declared an input that includes a declared output of its graph.
void refuse_own_output(NodeBase& source);

// Checks a file that the source has found. Returns an error message if a link in its path leads to an output of the
// graph. If the target only matches the glob of a sink, that sink may never write it. Then the source warns once.
std::optional<std::string> refusal_of_link(NodeBase& source, const std::string& path);

// Keeps the sources from moving or removing the file of an element whose error no policy handles. After scatter(), the
// emit() of the source has returned long ago, so only this call tells the source.
void keep_file_of_failure(NodeBase& node, const ElementOrigin& origin);

// Truncates the unwritten files of a dead-letter stream. Call it when a node with a dead-letter stream has ended. That
// stream has no end, so a file with the option truncate that it has not written would keep the lines of an earlier run.
void truncate_dead_letter_files(NodeBase& ended, NodeBase& letters);

// Throws Error if a source would read this further file of a sink whose paths depend on its rows.
void check_further_output(NodeBase& sink, const std::string& path);

}  // namespace penstock::detail
