// Shared by the tests of rolled output.
#pragma once

#include <chrono>
#include <filesystem>
#include <map>
#include <string>

#include "penstock/formats.hpp"
#include "tests/runtime/persist/support.hpp"
#include "tests/support/storage.hpp"

namespace penstock::rolled_tests {

using namespace std::chrono_literals;
using persist_tests::content_of;
using ::testing::HasSubstr;
namespace fs = std::filesystem;

// 2024-03-01T00:00:00Z
inline constexpr std::chrono::sys_seconds kMarch{1'709'251'200s};

struct Row {
  long id = 0;
  std::chrono::sys_seconds time = kMarch;
  std::string key = {};
};

// Writes only the ids.
template <class... By>
Sink write_ids(const Stream<Row>& rows, const std::string& pattern, const Rolled<By...>& how) {
  return rows.pipe(to_csv<Row>(storage::path_of(pattern), {{"id", &Row::id}}, how, {.header = false})).named("out");
}

using Files = std::map<std::string, std::string>;

// The files in the folder `out` that are not hidden, with their contents.
inline Files published() {
  if (storage::has_objects()) return storage::objects_in("out");
  Files files;
  std::error_code missing;
  for (const auto& entry : fs::recursive_directory_iterator("out", missing)) {
    const std::string path = entry.path();
    if (entry.is_regular_file() && path.find("/.") == std::string::npos) files[path.substr(4)] = content_of(path);
  }
  return files;
}

// Empty if there is none.
inline fs::path hidden_folder() {
  for (const auto& entry : fs::directory_iterator(storage::has_objects() ? "." : "out")) {
    if (entry.path().filename().string().starts_with(storage::has_objects() ? ".penstock-" : ".")) return entry.path();
  }
  return {};
}

}  // namespace penstock::rolled_tests
