// Chooses the parts of a folder's source that differ between local files and objects.
#pragma once

#include <memory>

#include "runtime/sources/folder/file_queue.hpp"

namespace penstock::detail {

// Owns the positions of one source, and makes the discovery and the queue that suit them.
class FolderStorage {
 public:
  // Both arguments must outlive the result, which must outlive the parts that it makes.
  static std::unique_ptr<FolderStorage> of(const FileSetup& setup, FilePattern& pattern);
  virtual ~FolderStorage() = default;

  virtual FilePositions& positions() = 0;
  virtual std::unique_ptr<FileDiscovery> make_discovery(Shard shard, const Loop& loop) = 0;
  virtual std::unique_ptr<FileQueue> make_queue(FileDiscovery& discovery) = 0;
};

}  // namespace penstock::detail
