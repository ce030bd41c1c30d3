// The commands `penstock access create`, `add`, `revoke`, `renew` and `list`, with which an admin manages the
// certificates of a cluster. They work on the files of the access folder (scheduler/access/folder.hpp), and need no
// connection. A running scheduler notices the changes by itself.
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "proto/command_line.hpp"

namespace penstock::cli {

// Adds the subcommands of `penstock access` to a command line, and runs the chosen one. The command line writes its
// values into this object, so the object must stay at its address.
class AccessCommands {
 public:
  explicit AccessCommands(proto_command_line::CommandLine& line);
  AccessCommands(const AccessCommands&) = delete;
  AccessCommands& operator=(const AccessCommands&) = delete;

  bool is_chosen() const { return all_.is_chosen(); }
  // Runs the chosen command, and returns the text to print. `access` is the folder or a file in it. Throws
  // std::runtime_error with a text for the user.
  std::string run(const std::string& access) const;

 private:
  proto_command_line::CommandLine all_;
  proto_command_line::CommandLine create_;
  proto_command_line::CommandLine add_;
  proto_command_line::CommandLine revoke_;
  proto_command_line::CommandLine renew_;
  std::string name_;
  std::string role_;
  std::string advertise_;
  bool force_ = false;
  std::optional<std::chrono::seconds> lifetime_;
};

}  // namespace penstock::cli
