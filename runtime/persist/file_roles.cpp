// Refuses a persisted graph that uses one file in two roles, such as input and output. It also finds the saved state of
// a file whose path is spelt differently than in the last run.
#include "runtime/persist/file_roles.hpp"

#include <filesystem>
#include <system_error>
#include <vector>

#include "penstock/error.hpp"
#include "runtime/files/file_identity.hpp"
#include "runtime/files/file_pattern.hpp"
#include "runtime/state/output_position.hpp"

namespace penstock::detail {
namespace {

// A file, and the words that describe its use in a message.
struct FileRole {
  FileUse use;
  std::string role;
};

// Files that do not exist yet are compared by their paths.
bool is_one_file(const std::string& a, const std::string& b) {
  std::error_code ignored;
  return std::filesystem::equivalent(a, b, ignored) || real_path(a) == real_path(b);
}

bool is_found_by(const FileUse& input, const std::string& path) {
  if (!input.is_pattern) return false;
  return input.pattern != nullptr ? input.pattern->finds(path) : FilePattern::of_names(input.path).finds(path);
}

void check_two_roles(const std::string& subject, const FileRole& output, const FileRole& other) {
  const std::string start = subject + ": '" + output.use.path + "' is " + output.role + ", and also ";
  if (is_found_by(other.use, output.use.path)) {
    throw Error(start + other.role + ", because it matches '" + other.use.path +
                "'. Move it to another folder, or use a pattern that does not match it");
  }
  if (is_one_file(output.use.path, other.use.path)) throw Error(start + other.role + ". Give each its own file");
}

// Throws Error if the file is the state file, or one of the files that SQLite and persist() keep beside it.
void check_is_no_state(const std::string& subject, const std::string& state_file, const FileRole& role) {
  check_two_roles(subject, {{state_file, true}, "the state file"}, role);
  for (const char* const suffix : {"-wal", "-journal", "-starts", "-afresh", "-files-0", "-messages"}) {
    for (const std::string& path : {state_file, real_path(state_file).string()})
      check_two_roles(subject, {{path + suffix, true}, "a part of the state file"}, role);
  }
}

}  // namespace

void check_file_roles(const std::string& subject, const std::string& state_file, SnapshotPlan& graph_plan) {
  std::vector<FileRole> roles;
  const std::string real_state_file = state_file.empty() ? "" : real_path(state_file).string();
  for (NodePlan& plan : graph_plan.nodes) {
    for (const FileUse& use : plan.state.spec.files)
      roles.push_back({use, (use.is_output ? "the output of " : "the input of ") + plan.title()});
    plan.state.context.state_file = real_state_file;
  }
  for (const FileRole& role : roles) {
    if (!state_file.empty()) check_is_no_state(subject, state_file, role);
    for (const FileRole& output : roles) {
      if (output.use.is_output && !role.use.is_output) check_two_roles(subject, output, role);
    }
  }
}

void match_spellings(SnapshotPlan& graph_plan, const StoredState& stored) {
  for (NodePlan& plan : graph_plan.nodes) {
    // A node that users cannot name, such as that of a dead-letter file, is stored under its shared_name.
    if (plan.state.spec.shared_name.empty() || plan.state.spec.files.empty()) continue;
    // Look for the stored nodes that have written the same file, and prefer the one with the same spelling.
    const StoredNode* best = nullptr;
    for (const StoredNode& node : stored.nodes) {
      Decoder in(node.state);
      SavesCall call{.mode = SavesCall::Mode::kLoad, .state = plan.state, .in = &in};
      SavedState saved(call);
      if (node.header.kind != plan.node->kind() ||
          !OutputPosition::is_state_of(saved, plan.state.spec.files.front().path))
        continue;
      if (best == nullptr || node.header.name == plan.name) best = &node;
    }
    if (best != nullptr) plan.name = plan.state.spec.shared_name = best->header.name;
  }
}

}  // namespace penstock::detail
