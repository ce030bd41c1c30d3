// Shared by the tests of persist().
#pragma once

#include <gmock/gmock.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <iterator>
#include <mutex>
#include <random>
#include <string>

#include "absl/cleanup/cleanup.h"
#include "penstock/persist.hpp"
#include "penstock/runtime.hpp"
#include "tests/runtime/temp_folder.hpp"
#include "tests/support/logged_problems.hpp"

namespace penstock::persist_tests {

using namespace std::chrono_literals;

inline std::string content_of(const std::filesystem::path& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

// Returns a text that takes its full size in a state file. It begins with `first`.
inline std::string unpackable_text(std::size_t size, char first = 'x') {
  std::minstd_rand random(size);
  std::string text(size, first);
  for (std::size_t i = 1; i < size; ++i) text[i] = static_cast<char>(random());
  return text;
}

// The message of the Error that `call` throws.
inline std::string refusal_of(const std::function<void()>& call) {
  try {
    call();
  } catch (const Error& error) {
    return error.what();
  }
  return "nothing was refused";
}

inline std::uint64_t from_environment(const char* name, std::uint64_t usual) {
  const char* const text = std::getenv(name);
  return text != nullptr ? std::stoull(text) : usual;
}

// Returns call(), during which persist() starts afresh.
template <class Call>
auto afresh(const Call& call) {
  ::setenv("PENSTOCK_START_AFRESH", "1", 1);
  const absl::Cleanup unset = [] { ::unsetenv("PENSTOCK_START_AFRESH"); };
  return call();
}

using penstock::LoggedProblems;

// The working folder of the process, while it exists.
class InFolder : public TempFolder {
 public:
  InFolder() { std::filesystem::current_path(string()); }
  ~InFolder() { std::filesystem::current_path(before_); }
  InFolder(const InFolder&) = delete;
  InFolder& operator=(const InFolder&) = delete;

 private:
  const std::filesystem::path before_ = std::filesystem::current_path();
};

struct PersistCase : ::testing::Test {
  InFolder folder;
};

}  // namespace penstock::persist_tests
