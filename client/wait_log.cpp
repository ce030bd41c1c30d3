#include "client/wait_log.hpp"

#include <limits.h>
#include <unistd.h>

#include <set>
#include <string_view>

#include "penstock/detail/tasks/module.hpp"
#include "runtime/tasks/extension.hpp"

namespace penstock::client {
namespace {

std::string this_program() {
  char path[PATH_MAX];
  const ssize_t length = ::readlink("/proc/self/exe", path, sizeof path);
  std::string program(path, length > 0 ? static_cast<std::size_t>(length) : 0);
  // Linux adds this if the file was replaced while the program runs.
  constexpr std::string_view kReplaced = " (deleted)";
  if (program.ends_with(kReplaced)) program.resize(program.size() - kReplaced.size());
  return program.empty() ? "./YOUR_PROGRAM" : program;
}

// Quotes a word for the shell if necessary.
std::string in_quotes(const std::string& word) {
  constexpr std::string_view kPlain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_./:=,+@%-";
  if (!word.empty() && word.find_first_not_of(kPlain) == std::string::npos) return word;
  std::string text = "'";
  for (const char c : word) text += c == '\'' ? std::string("'\\''") : std::string(1, c);
  return text + "'";
}

// The option that gives a worker the module with this build-id.
std::string option_for(const std::string& build_id) {
  if (build_id.starts_with(detail::kNamedTask)) {
    return " --load LIBRARY_WITH_" + build_id.substr(detail::kNamedTask.size());
  }
  const auto module = detail::find_module(build_id);
  const bool is_program = !module || module->path == "/proc/self/exe";
  return is_program ? " --app " + in_quotes(this_program()) : " --load " + in_quotes(module->path);
}

}  // namespace

std::string worker_command(const std::string& scheduler, std::span<const detail::Stage> stages,
                           const std::string& resources) {
  std::set<std::string> options;
  for (const detail::Stage& stage : stages) {
    if (!stage.module.empty()) options.insert(option_for(stage.module));
  }
  if (detail::is_in_extension()) {
    options.insert(option_for(detail::module_of(reinterpret_cast<const void*>(&this_program)).value().build_id));
    if (!detail::contains_penstock(this_program())) options.insert(" --app " + in_quotes(this_program()));
  }
  if (options.empty()) options.insert(" --app " + in_quotes(this_program()));
  std::string command = "penstock-worker --scheduler " + in_quotes(scheduler);
  for (const std::string& option : options) command += option;
  if (!resources.empty()) command += " --resources " + in_quotes(resources);
  return command;
}

}  // namespace penstock::client
