#include "runtime/persist/state_summary.hpp"

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <tuple>

#include "runtime/persist/state_file.hpp"

namespace penstock::detail {
namespace {

class TemporaryFolder {
 public:
  TemporaryFolder() : path_(std::filesystem::temp_directory_path() / "penstock-state-XXXXXX") {
    if (::mkdtemp(path_.data()) == nullptr)
      throw Error("cannot create '" + path_ + "': " + std::generic_category().message(errno));
  }
  ~TemporaryFolder() {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }
  TemporaryFolder(const TemporaryFolder&) = delete;
  TemporaryFolder& operator=(const TemporaryFolder&) = delete;

  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

// SQLite writes a new header when it starts its log again.
std::string header_of_log(const std::string& path) {
  std::string header(32, '\0');
  std::ifstream(path + "-wal", std::ios::binary).read(header.data(), static_cast<std::streamsize>(header.size()));
  return header;
}

// While the log keeps its header, it has every page that changes in the file. Returns false if it did not keep it.
bool copy_with_log(const std::string& path, const std::string& copy) {
  const std::string header = header_of_log(path);
  for (const std::string suffix : {"", "-wal"}) {
    std::error_code error;
    std::filesystem::remove(copy + suffix, error);
    std::filesystem::copy_file(path + suffix, copy + suffix, error);
    if (!error) std::filesystem::permissions(copy + suffix, std::filesystem::perms::owner_all, error);
    if (error && (suffix.empty() || error != std::errc::no_such_file_or_directory))
      throw Error("cannot read '" + path + suffix + "': " + error.message());
  }
  return header == header_of_log(path);
}

}  // namespace

StateSummary summary_of_state_file(const std::string& path) {
  constexpr int kMostCopies = 20;
  const TemporaryFolder folder;
  const std::string copy = folder.path() + "/state";
  std::error_code missing;
  const std::string real = std::filesystem::weakly_canonical(path, missing);  // the log is beside the target of a link
  for (int copies = 1; !copy_with_log(missing ? path : real, copy); ++copies) {
    if (copies == kMostCopies) throw Error("'" + path + "' changes too often to be read. Look at a savepoint instead");
  }
  StateFile file(copy, path);
  const StoredState stored = file.read();
  if (stored.number == 0) throw Error("'" + path + "' has no snapshot");
  StateSummary summary{kStateFormat, stored.number, stored.taken_at, file.size(), {}};
  for (const StoredNode& node : stored.nodes) {
    std::uint64_t bytes = node.state.size() + node.recorded.size();
    for (const LoadedRow& row : node.rows) bytes += row.value.size();
    summary.nodes.push_back(
        {node.header.name, node.header.kind, node.keys, bytes, node.position, node.header.signature});
  }
  return summary;
}

}  // namespace penstock::detail
