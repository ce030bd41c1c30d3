// Reads the options of Penstock's programs. Only command_line.cpp includes CLI11, because it takes long to compile.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <iosfwd>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace CLI {
class App;
}

namespace penstock::proto_command_line {

constexpr int kInvalidValue = 105;  // the exit code after an option with an invalid value

struct Option {
  const char* name;           // "--port". Without dashes, it is a positional argument
  const char* value = "";     // the name of its value in --help: "PORT"
  const char* variable = "";  // the environment variable that sets it
  const char* help;
};

// parse() writes the value of each option to its `target`. --help shows the initial value of `target` as the default.
class CommandLine {
 public:
  // Adds --help and --version.
  CommandLine(const char* program, const char* description);

  // Adds --config for a file with one line `name = value` for each option, without the dashes. The command line has
  // priority over the environment, and the environment over the file.
  void add_config_file();

  void add_flag(const Option& option, bool& target);
  void add_text(const Option& option, std::string& target);
  // A text that must not be empty, and that no error repeats.
  void add_secret(const Option& option, std::string& target);
  // Sets `target` to debug, info, warn, error or off.
  void add_log_level(std::string& target);
  // The option can be repeated. `separator` splits each value.
  void add_list(const Option& option, std::vector<std::string>& target, char separator);
  // Takes all arguments that are not options.
  void add_arguments(const Option& option, std::vector<std::string>& target);
  void add_number(const Option& option, unsigned& target, unsigned least, unsigned most);
  void add_id(const Option& option, std::uint64_t& target);  // 1 or more
  void add_port(const Option& option, std::uint16_t& target);
  void add_port(const Option& option, std::optional<std::uint16_t>& target);
  // A number of bytes, which may have a unit, such as 4GiB or 1.5 GB.
  void add_size(const Option& option, std::uint64_t& target);
  void add_size(const Option& option, std::optional<std::uint64_t>& target);
  // Seconds, or a number with a unit, such as 60s or 1.5min. The maximum is a day.
  void add_duration(const Option& option, std::chrono::nanoseconds& target, std::chrono::nanoseconds least = {});
  void add_duration(const Option& option, std::chrono::milliseconds& target);
  // parse() calls read(value), which returns the reason why the value is invalid, or an empty text.
  void add_custom(const Option& option, const char* default_value, std::function<std::string(const std::string&)> read);

  // Adds a subcommand, and returns it so that you can add its options. parse() then requires one of the subcommands.
  CommandLine add_subcommand(const char* name, const char* help);
  // Whether parse() has found this subcommand.
  bool is_chosen() const;

  // Returns an exit code if the program must exit: after --help and --version, which write to `out`, and after an error.
  std::optional<int> parse(int argc, const char* const* argv, std::ostream& out, std::ostream& errors);

 private:
  explicit CommandLine(std::shared_ptr<CLI::App> app) : app_(std::move(app)) {}

  std::shared_ptr<CLI::App> app_;  // the only member: the demo of a release links this library with its own header
};

}  // namespace penstock::proto_command_line
