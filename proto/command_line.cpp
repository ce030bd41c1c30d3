#include "proto/command_line.hpp"

#include <CLI/CLI.hpp>
#include <cstdlib>
#include <iostream>
#include <limits>
#include <map>

#include "absl/strings/str_cat.h"

namespace penstock::proto_command_line {
namespace {

static_assert(kInvalidValue == static_cast<int>(CLI::ExitCodes::ValidationError));

using Seconds = std::chrono::duration<double>;

// CLI11 prefers the file to the environment. But a variable is set for one process and a file for a whole installation,
// so this class skips the options that the environment sets.
class AfterEnvironment final : public CLI::ConfigTOML {
 public:
  explicit AfterEnvironment(const CLI::App& app) : app_(app) {}

  std::vector<CLI::ConfigItem> from_config(std::istream& input) const override {
    auto lines = CLI::ConfigTOML::from_config(reads_standard_input ? std::cin : input);
    std::erase_if(lines, [this](const CLI::ConfigItem& item) {
      const CLI::Option* option = app_.get_option_no_throw("--" + item.name);
      if (option == nullptr) {  // CLI11 would print the whole line, which may have the token
        throw CLI::ConfigError("--config: unknown option, or no `=`, in the line that begins with " +
                               item.name.substr(0, item.name.find_first_of(" \t:")));
      }
      const char* const value = std::getenv(option->get_envname().c_str());
      return value != nullptr && *value != '\0';  // CLI11 ignores empty variables
    });
    return lines;
  }

  bool reads_standard_input = false;  // instead of the file

 private:
  const CLI::App& app_;
};

// Prints the default and the environment variable of an option below its description. CLI11 prints them, the C++ type
// and the validators before it.
class HelpFormatter final : public CLI::Formatter {
 public:
  HelpFormatter() { column_width(30); }

  std::string make_option_opts(const CLI::Option* option) const override {
    if (option->get_type_size() == 0) return "";  // a flag
    const std::string type = option->get_type_name();
    return " " + type.substr(0, type.find(':'));  // validators follow after a colon
  }

  std::string make_option_desc(const CLI::Option* option) const override {
    std::string text = option->get_description();
    if (const std::string value = option->get_default_str(); !value.empty()) text += "\nDefault: " + value;
    if (const std::string name = option->get_envname(); !name.empty()) text += "\nEnvironment: " + name;
    return text;
  }
};

// Rejects texts that CLI11 accepts as numbers: -1 as a huge number of bytes, and nan in every range.
CLI::Validator plain_number() {
  return CLI::Validator(
      [](const std::string& text) {
        const std::size_t digit = text.find_first_of("0123456789");
        const bool fine = digit != std::string::npos && text.find_first_not_of(" +.") == digit;
        return fine ? std::string() : "must be a number and not negative, but is " + text;
      },
      "");
}

CLI::Option* describe(CLI::Option* added, const Option& option) {
  return added->type_name(option.value)->envname(option.variable);
}

template <class T>
CLI::Option* add(CLI::App& app, const Option& option, T& target) {
  return describe(app.add_option(option.name, target, option.help), option);
}

// CLI11 reads an empty text as 0, which means any free port. A shell passes that for a variable that is not set.
CLI::Option* as_port(CLI::Option* option) {
  return option->check([](const std::string& text) { return text.empty() ? "must be a number, but is empty" : ""; });
}

CLI::Option* as_size(CLI::Option* option) {
  return option->transform(CLI::AsSizeValue(true))->transform(plain_number());  // the last one runs first
}

void add_seconds(CLI::App& app, const Option& option, Seconds now, Seconds least,
                 const std::function<void(const double&)>& set) {
  const std::map<std::string, double> units{{"ms", 0.001}, {"s", 1}, {"m", 60}, {"min", 60}, {"h", 3600}};
  describe(app.add_option_function(option.name, set, option.help), option)
      ->check(CLI::Range(least.count(), 86'400.0))
      ->transform(CLI::AsNumberWithUnit(units))
      ->transform(plain_number())  // runs first
      ->default_str(absl::StrCat(now.count()));
}

}  // namespace

CommandLine::CommandLine(const char* program, const char* description)
    : app_(std::make_shared<CLI::App>(description, program)) {
  app_->set_version_flag("--version", PENSTOCK_VERSION, "Print the version and exit");
  app_->formatter(std::make_shared<HelpFormatter>());
}

void CommandLine::add_config_file() {
  const auto reader = std::make_shared<AfterEnvironment>(*app_);
  app_->set_config("--config", "",
                   "File with one line `name = value` for each option, without the dashes.\n"
                   "Put values with spaces in quotes. The environment has priority. - means standard input")
      ->type_name("FILE")
      ->transform([reader](std::string file) -> std::string {
        if (file != "-") return file;
        reader->reads_standard_input = true;
        return "/dev/null";  // CLI11 opens a file, and /dev/stdin cannot be opened if it is a socket
      });
  app_->allow_config_extras(CLI::config_extras_mode::error);  // reports misspelt names
  app_->config_formatter(reader);
}

void CommandLine::add_flag(const Option& option, bool& target) {
  app_->add_flag(option.name, target, option.help)->envname(option.variable);
}

void CommandLine::add_text(const Option& option, std::string& target) {
  add(*app_, option, target)->default_str(target);
}

void CommandLine::add_log_level(std::string& target) {
  const Option option{"--log-level", "LEVEL", "PENSTOCK_LOG_LEVEL",
                      "Least severe messages to log: debug, info, warn, error or off"};
  add(*app_, option, target)->default_str(target)->check(CLI::IsMember({"debug", "info", "warn", "error", "off"}));
}

void CommandLine::add_list(const Option& option, std::vector<std::string>& target, char separator) {
  add(*app_, option, target)->delimiter(separator)->allow_extra_args(false);
}

void CommandLine::add_arguments(const Option& option, std::vector<std::string>& target) { add(*app_, option, target); }

void CommandLine::add_number(const Option& option, unsigned& target, unsigned least, unsigned most) {
  add(*app_, option, target)->capture_default_str()->check(CLI::Range(least, most));
}

void CommandLine::add_id(const Option& option, std::uint64_t& target) {
  add(*app_, option, target)->check(CLI::Range(std::int64_t{1}, std::numeric_limits<std::int64_t>::max()));
}

void CommandLine::add_port(const Option& option, std::uint16_t& target) {
  as_port(add(*app_, option, target))->capture_default_str();
}

void CommandLine::add_port(const Option& option, std::optional<std::uint16_t>& target) {
  as_port(add(*app_, option, target));
}

void CommandLine::add_size(const Option& option, std::uint64_t& target) {
  constexpr std::uint64_t kMiB = 1 << 20;
  const bool has_unit = target > 0 && target % kMiB == 0;
  as_size(add(*app_, option, target))
      ->default_str(has_unit ? std::to_string(target / kMiB) + "MiB" : std::to_string(target));
}

void CommandLine::add_size(const Option& option, std::optional<std::uint64_t>& target) {
  as_size(add(*app_, option, target));
}

void CommandLine::add_duration(const Option& option, std::chrono::nanoseconds& target, std::chrono::nanoseconds least) {
  add_seconds(*app_, option, target, least,
              [&target](double seconds) { target = std::chrono::round<std::chrono::nanoseconds>(Seconds(seconds)); });
}

void CommandLine::add_duration(const Option& option, std::chrono::milliseconds& target) {
  add_seconds(*app_, option, target, {},
              [&target](double seconds) { target = std::chrono::round<std::chrono::milliseconds>(Seconds(seconds)); });
}

void CommandLine::add_custom(const Option& option, const char* default_value,
                             std::function<std::string(const std::string&)> read) {
  const auto set = [name = option.name, read = std::move(read)](const std::string& value) {
    if (const std::string reason = read(value); !reason.empty()) throw CLI::ValidationError(name, reason);
  };
  describe(app_->add_option_function<std::string>(option.name, set, option.help), option)->default_str(default_value);
}

CommandLine CommandLine::add_subcommand(const char* name, const char* help) {
  CLI::App* const added = app_->add_subcommand(name, help)->fallthrough();
  app_->require_subcommand(1);
  return CommandLine(std::shared_ptr<CLI::App>(app_, added));
}

bool CommandLine::is_chosen() const { return app_->parsed(); }

std::optional<int> CommandLine::parse(int argc, const char* const* argv, std::ostream& out, std::ostream& errors) {
  try {
    app_->parse(argc, argv);
    return std::nullopt;
  } catch (const CLI::RequiredError& error) {
    // CLI11 says only that a subcommand is required, even if it is misspelt.
    const std::vector<std::string> unknown = app_->remaining();
    return unknown.empty() ? app_->exit(error, out, errors) : app_->exit(CLI::ExtrasError(unknown), out, errors);
  } catch (const CLI::ParseError& error) {
    return app_->exit(error, out, errors);
  }
}

}  // namespace penstock::proto_command_line
