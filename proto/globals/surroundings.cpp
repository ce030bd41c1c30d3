#include "proto/globals/surroundings.hpp"

#include <unistd.h>

#include <array>
#include <climits>
#include <clocale>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <locale>
#include <stdexcept>
#include <vector>

#include "absl/strings/str_cat.h"
#include "penstock/detail/mutex.hpp"
#include "proto/random.hpp"
#include "runtime/process/spawn.hpp"

// NOLINTBEGIN(concurrency-mt-unsafe): a worker changes its surroundings only while no task runs
namespace penstock::proto_globals {
namespace {

// This folder has only numbered files, and nothing can be created in it. Unlike a deleted one, it needs no writable disk.
constexpr const char* kNowhere = "/proc/self/fdinfo";

struct MissingFolder {
  detail::Mutex mutex;
  std::string path PENSTOCK_GUARDED_BY(mutex);
};

MissingFolder& missing() {
  static auto& folder = *new MissingFolder;
  return folder;
}

std::string working_directory() {
  std::array<char, PATH_MAX> path;  // NOLINT: it is not cleared, because this runs for each task
  return getcwd(path.data(), path.size()) != nullptr ? path.data() : "";
}

std::optional<std::string_view> zone_variable() {
  const char* const zone = std::getenv("TZ");
  return zone != nullptr ? std::optional<std::string_view>(zone) : std::nullopt;
}

// Returns the file that glibc reads for a value of TZ.
std::filesystem::path file_of_zone(const std::string& zone) {
  const char* const folder = std::getenv("TZDIR");
  return std::filesystem::path(folder != nullptr ? folder : "/usr/share/zoneinfo") /
         zone.substr(zone.starts_with(':') ? 1 : 0);
}

// The last line of a zone's file is its present rule.
std::string rule_in(const std::filesystem::path& path) {
  std::ifstream file(path);
  std::string last;
  for (std::string line; std::getline(file, line);) last = line;
  return last;
}

void describe_time_zone(v1::Surroundings& to) {
  constexpr std::string_view kFolder = "zoneinfo/";
  constexpr const char* kOfMachine = "/etc/localtime";
  std::string zone(zone_variable().value_or(kOfMachine));
  to.set_time_zone_rule(rule_in(file_of_zone(zone)));
  if (zone == kOfMachine || zone == absl::StrCat(":", kOfMachine)) {
    std::error_code no_link;
    const std::string target = std::filesystem::read_symlink(kOfMachine, no_link);
    const std::size_t name = target.rfind(kFolder);
    zone = name != std::string::npos ? target.substr(name + kFolder.size()) : to.time_zone_rule();
  }
  to.set_time_zone(zone.empty() ? "UTC0" : zone);
}

std::vector<std::string> locale_variables() {
  std::vector<std::string> variables = detail::own_environment();
  std::erase_if(variables,
                [](const std::string& each) { return !each.starts_with("LANG=") && !each.starts_with("LC_"); });
  return variables;
}

std::string adopt_locale(const v1::Surroundings& wanted, const v1::Surroundings& own) {
  if (!std::ranges::equal(wanted.variables(), own.variables())) {
    for (const std::string& each : own.variables()) unsetenv(each.substr(0, each.find('=')).c_str());
    for (const std::string& each : wanted.variables()) {
      const std::size_t sign = each.find('=');
      setenv(each.substr(0, sign).c_str(), each.substr(sign + 1).c_str(), 1);
    }
  }
  const auto lacks = [](const std::string& name) {
    return absl::StrCat("the program uses the locale '", name,
                        "', which this worker's machine lacks. Install it there");
  };
  try {
    // A locale with facets of the program has no name.
    if (wanted.cpp_locale() != own.cpp_locale() && wanted.cpp_locale() != "*" && own.cpp_locale() != "*")
      std::locale::global(std::locale(wanted.cpp_locale()));
  } catch (const std::runtime_error&) {
    return lacks(wanted.cpp_locale());
  }
  const bool has_it = wanted.c_locale() == std::setlocale(LC_ALL, nullptr) ||
                      std::setlocale(LC_ALL, wanted.c_locale().c_str()) != nullptr;
  return has_it ? "" : lacks(wanted.c_locale());
}

}  // namespace

std::uint64_t number_of_process() {
  static const std::uint64_t number = proto_random::number();
  return number;
}

bool OwnSurroundings::has_same_folder() const { return folder_ == working_directory(); }

// std::locale::global() also sets the locale of C.
bool OwnSurroundings::has_same_zone_and_locale() const {
  return zone_ == zone_variable() && message_.c_locale() == std::setlocale(LC_ALL, nullptr);
}

void OwnSurroundings::renew() {
  if (has_same_zone_and_locale() && has_same_folder()) return;
  folder_ = working_directory();
  zone_ = zone_variable();
  message_.Clear();
  // The tasks of a task get the folder of the program, which their machine may have.
  const std::string folder = missing_folder();
  message_.set_folder(folder.empty() ? folder_ : folder);
  describe_time_zone(message_);
  message_.set_c_locale(std::setlocale(LC_ALL, nullptr));
  message_.set_cpp_locale(std::locale().name());
  for (std::string& variable : locale_variables()) message_.add_variables(std::move(variable));
}

std::string adopt(const v1::Surroundings& surroundings) {
  OwnSurroundings own;
  own.renew();
  const bool has_folder = chdir(surroundings.folder().c_str()) == 0;
  if (!has_folder && chdir(kNowhere) != 0)
    return absl::StrCat("the program's working directory '", surroundings.folder(), "' does not exist on this worker");
  {
    const detail::MutexLock lock(missing().mutex);
    missing().path = has_folder ? "" : surroundings.folder();
  }
  if (surroundings.time_zone() != own.message().time_zone()) {
    const bool needs_rule =
        !surroundings.time_zone_rule().empty() && rule_in(file_of_zone(surroundings.time_zone())).empty();
    setenv("TZ", (needs_rule ? surroundings.time_zone_rule() : surroundings.time_zone()).c_str(), 1);
    tzset();
  }
  return adopt_locale(surroundings, own.message());
}

std::string missing_folder() {
  const detail::MutexLock lock(missing().mutex);
  return missing().path;
}

}  // namespace penstock::proto_globals
// NOLINTEND(concurrency-mt-unsafe)
