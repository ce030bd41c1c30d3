// Lets a test of folders or datasets run on both storages. Usually its files are local. If PENSTOCK_TEST_BUCKET names a
// bucket, as tests/runtime/s3/jobs/both_storages_test.py does, they are objects whose keys are their absolute paths.
#pragma once

#include <sys/mman.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <string>

#include "runtime/files/object_store.hpp"

namespace penstock::storage {

using Contents = std::map<std::string, std::string>;

inline bool has_objects() { return std::getenv("PENSTOCK_TEST_BUCKET") != nullptr; }

// Returns the path for a source or a sink.
inline std::string path_of(const std::string& local) {
  if (!has_objects()) return local;
  return std::string("s3://") + std::getenv("PENSTOCK_TEST_BUCKET") + std::filesystem::absolute(local).string();
}

inline void write(const std::string& local, const std::string& text) {
  if (!has_objects()) return static_cast<void>(std::ofstream(local) << text);
  const int memory = ::memfd_create("object", MFD_CLOEXEC);
  const detail::DiskFile content(memory, local);
  ::close(memory);
  content.write_at(0, text);
  detail::ObjectStore& store = detail::object_store();
  store.complete(store.upload(path_of(local), content, "test", {}), true, {});
}

inline void remove(const std::string& local) {
  if (has_objects()) {
    detail::object_store().remove(path_of(local), {});
  } else {
    std::filesystem::remove(local);
  }
}

// Returns the objects below a folder, by their relative names.
inline Contents objects_in(const std::string& folder) {
  Contents all;
  const std::string prefix = path_of(folder) + '/';
  const auto add = [&](const detail::ObjectInfo& object) {
    if (object.path.ends_with('/')) return true;
    std::string& bytes = all[object.path.substr(prefix.size())] = std::string(object.size, '\0');
    return bytes.empty() || detail::object_store().read(object, 0, bytes, {});
  };
  detail::object_store().list(prefix, detail::ObjectStore::Depth::kAll, add, {});
  return all;
}

// Repeats in the bucket how the regular files of a local folder have changed since the last call.
inline void mirror(const std::string& folder) {
  if (!has_objects()) return;
  static std::map<std::filesystem::path, Contents> mirrored;
  Contents& before = mirrored[std::filesystem::absolute(folder)];
  Contents now;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(folder)) {
    if (entry.is_regular_file() && !entry.is_symlink())
      now[entry.path()] = (std::ostringstream() << std::ifstream(entry.path()).rdbuf()).str();
  }
  for (const auto& [path, text] : before) {
    if (!now.contains(path)) storage::remove(path);
  }
  for (const auto& [path, text] : now) {
    if (!before.contains(path) || before[path] != text) storage::write(path, text);
  }
  before = std::move(now);
}

// Returns the path for a source that reads `pattern`, whose files are in this local folder.
inline std::string input(const std::string& folder, const std::string& pattern) {
  mirror(folder);
  return path_of(pattern);
}

}  // namespace penstock::storage
