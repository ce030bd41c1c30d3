// Lists the shared libraries of this process with their versions and files, so that a client and a worker can check
// that they run the same code. It combines the dynamic linker's list with /proc/self/maps.
#include "penstock/detail/tasks/libraries.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <string_view>
#include <tuple>
#include <utility>

#include "penstock/detail/mutex.hpp"
#include "runtime/tasks/module_list.hpp"

namespace penstock::detail {
namespace {

// Computes the hash FNV-1a, which is the same in every process.
class BuildHash {
 public:
  void add(std::string_view bytes) {
    for (const char byte : bytes) value_ = (value_ ^ static_cast<unsigned char>(byte)) * 0x100000001b3U;
  }
  std::string bytes() const {
    std::string bytes;
    for (unsigned shift = 0; shift < 64; shift += 8) bytes += static_cast<char>(value_ >> shift);
    return bytes;
  }

 private:
  std::uint64_t value_ = 0xcbf29ce484222325U;
};

// One line of /proc/self/maps: a range of addresses into which a file is mapped.
struct LibraryMapping {
  std::uintptr_t begin = 0;
  std::string inode;
  std::string path;
};

// Returns the mapped files of the process, by the addresses of their ends. Unlike the linker's paths, these paths are
// absolute, and show whether the file still exists.
std::map<std::uintptr_t, LibraryMapping> library_mappings() {
  std::map<std::uintptr_t, LibraryMapping> mappings;
  std::ifstream maps("/proc/self/maps");
  std::istringstream fields;
  fields.imbue(std::locale::classic());
  for (std::string line; std::getline(maps, line);) {
    const std::size_t path_at = line.find('/');
    if (path_at == std::string::npos) continue;
    LibraryMapping mapping{0, "", line.substr(path_at)};
    std::uintptr_t end = 0;
    char dash = 0;
    std::string skipped;
    fields.str(line);
    // A line has the fields "begin-end permissions offset device inode path".
    fields >> std::hex >> mapping.begin >> dash >> end >> skipped >> skipped >> skipped >> mapping.inode;
    mappings.emplace(end, std::move(mapping));
  }
  return mappings;
}

// Hashes the file of a library that has no build-id. A hash of its memory would change with its variables. If the file
// is gone, the inode is hashed instead.
std::string hash_of_library(const std::string& path, const std::string& inode) {
  BuildHash hash;
  std::ifstream file(path, std::ios::binary);
  if (!file) hash.add(inode);
  std::array<char, 4096> block{};
  while (file.read(block.data(), block.size()).gcount() > 0) {
    hash.add({block.data(), static_cast<std::size_t>(file.gcount())});
  }
  return hash.bytes();
}

// Returns whether a library is a runtime library of the compiler or of the client, or is in one of the system's folders.
bool belongs_to_system(std::string_view soname, std::string_view path) {
  constexpr std::array kOfCompiler{"libstdc++.", "libgcc_s.", "libgomp.", "libcapstone."};
  if (std::ranges::any_of(kOfCompiler, [soname](const char* name) { return soname.starts_with(name); })) return true;
  if (path.starts_with("/usr/")) path.remove_prefix(std::string_view("/usr").size());
  if (!path.starts_with("/lib/")) return path.starts_with("/lib64/");
  // /lib/x86_64-linux-gnu/ belongs to the system, but a folder such as /lib/myapp/ belongs to a packaged application.
  path.remove_prefix(std::string_view("/lib/").size());
  return path.find('/') == std::string_view::npos || path.find("-linux-") < path.find('/');
}

// Remembers the hashes of loaded libraries, because their files may be replaced. Thread-safe.
class LibraryHashes {
 public:
  std::string of(const std::string& path, const LibraryMapping& mapping) {
    const MutexLock lock(mutex_);
    if (hashes_.size() >= kMost) hashes_.clear();
    auto& [hash, written] = hashes_[{mapping.begin, mapping.inode}];
    // A library that was loaded again can have the address and the inode of its predecessor.
    std::error_code gone;
    const auto now_written = std::filesystem::last_write_time(path, gone);
    if (hash.empty() || (!gone && now_written != written)) {
      hash = hash_of_library(path, mapping.inode);
      written = now_written;
    }
    return hash;
  }

 private:
  struct Known {
    std::string hash;
    std::filesystem::file_time_type written;
  };
  // With this many hashes, the cache is emptied and begins again.
  static constexpr std::size_t kMost = 4096;

  Mutex mutex_;
  std::map<std::pair<std::uintptr_t, std::string>, Known> hashes_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace

std::vector<Library> loaded_libraries() {
  // The cache is never destroyed, so it can still be used while the process exits.
  static auto& hashes = *new LibraryHashes;
  const std::vector<ListedModule> modules = list_modules();
  const auto mappings = library_mappings();
  std::vector<Library> libraries;
  // Module 0 is the program itself.
  for (std::size_t i = 1; i < modules.size(); ++i) {
    const auto& [module, soname, address, needed] = modules[i];
    const auto found = mappings.upper_bound(address);
    if (found == mappings.end() || found->second.begin > address) continue;  // the kernel's library has no file
    const LibraryMapping& mapping = found->second;
    Library library{soname.empty() ? module.name : soname, module.build_id, mapping.path,
                    !belongs_to_system(soname, mapping.path)};
    // The kernel marks a file that has no name any more. It can still be opened if it was loaded through a descriptor
    // in /proc, or from a file in memory. Otherwise the library has no path.
    if (library.path.ends_with(" (deleted)"))
      library.path = module.path.starts_with("/proc/") || mapping.path.starts_with("/memfd:") ? module.path : "";
    if (library.build_id.empty()) library.build_id = hashes.of(library.path, mapping);
    libraries.push_back(std::move(library));
  }
  std::ranges::sort(libraries, {}, [](const Library& library) { return std::tie(library.name, library.build_id); });
  return libraries;
}

std::vector<Library> own_libraries() {
  std::vector<Library> libraries = loaded_libraries();
  std::erase_if(libraries, [](const Library& library) { return !library.is_own; });
  return libraries;
}

std::string build_identity(const std::vector<Library>& libraries) {
  std::string identity = list_modules().front().module.build_id;
  for (const Library& library : libraries) {
    if (!library.is_own) continue;
    BuildHash hash;
    hash.add(identity + library.build_id);
    identity = hash.bytes();
  }
  return identity;
}

}  // namespace penstock::detail
