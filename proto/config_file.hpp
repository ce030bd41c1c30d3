// The parts that the command lines of penstock-scheduler and penstock-worker share. A configuration file has one line
// `name = value` for each option, without the dashes.
#pragma once

#include <CLI/CLI.hpp>
#include <chrono>
#include <cstdlib>
#include <iostream>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"

namespace penstock::proto_config {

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
      return !option->get_envname().empty() && std::getenv(option->get_envname().c_str()) != nullptr;
    });
    return lines;
  }

  bool reads_standard_input = false;  // instead of the file

 private:
  const CLI::App& app_;
};

// Adds --config. The command line wins over the environment, and that over the file.
inline void add_config_file(CLI::App& app) {
  const auto reader = std::make_shared<AfterEnvironment>(app);
  app.set_config("--config", "",
                 "File with one line `name = value` for each option, without the dashes.\n"
                 "Put values with spaces in quotes. The environment has priority. - means standard input")
      ->type_name("FILE")
      ->transform([reader](std::string file) -> std::string {
        if (file != "-") return file;
        reader->reads_standard_input = true;
        return "/dev/null";  // CLI11 opens a file, and /dev/stdin cannot be opened if it is a socket
      });
  app.allow_config_extras(CLI::config_extras_mode::error);  // reports misspelt names
  app.config_formatter(reader);
}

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
inline CLI::Validator plain_number() {
  return CLI::Validator(
      [](const std::string& text) {
        const bool fine = text.find_first_of("0123456789") != std::string::npos && text.front() != '-';
        return fine ? std::string() : "must be a number and not negative, but is " + text;
      },
      "");
}

// Adds an option for a duration of up to a day: seconds, or a number with a unit, such as 60s or 1.5min.
template <class Duration>
void add_seconds(CLI::App& app, const char* flag, const char* variable, Duration& target, const char* text,
                 double least = 0) {
  using Seconds = std::chrono::duration<double>;
  const std::map<std::string, double> units{{"ms", 0.001}, {"s", 1}, {"m", 60}, {"min", 60}, {"h", 3600}};
  app.add_option_function<double>(
         flag, [&target](double seconds) { target = std::chrono::round<Duration>(Seconds(seconds)); }, text)
      ->check(CLI::Range(least, 86'400.0))
      ->transform(CLI::AsNumberWithUnit(units))
      ->transform(plain_number())  // runs first
      ->envname(variable)
      ->type_name("SECONDS")
      ->default_str(absl::StrCat(Seconds(target).count()));
}

}  // namespace penstock::proto_config
