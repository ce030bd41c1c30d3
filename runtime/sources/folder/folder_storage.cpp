// Puts the classes for local files together, and those for objects.
#include "runtime/sources/folder/folder_storage.hpp"

#include "runtime/sources/folder/disk_discovery.hpp"
#include "runtime/sources/folder/disk_queue.hpp"
#include "runtime/sources/folder/object_discovery.hpp"
#include "runtime/sources/folder/object_queue.hpp"

namespace penstock::detail {
namespace {

// The FolderStorage that consists of these three classes.
template <class Positions, class Discovery, class Queue>
class StorageOf final : public FolderStorage {
 public:
  StorageOf(const FileSetup& setup, FilePattern& pattern)
      : setup_(setup), pattern_(pattern), positions_(setup, pattern) {}

  FilePositions& positions() override { return positions_; }
  std::unique_ptr<FileDiscovery> make_discovery(Shard shard, const Loop& loop) override {
    return std::make_unique<Discovery>(setup_, pattern_, shard, positions_, loop);
  }
  std::unique_ptr<FileQueue> make_queue(FileDiscovery& discovery) override {
    return std::make_unique<Queue>(setup_, pattern_, positions_, discovery);
  }

 private:
  const FileSetup& setup_;
  FilePattern& pattern_;
  Positions positions_;
};

}  // namespace

std::unique_ptr<FolderStorage> FolderStorage::of(const FileSetup& setup, FilePattern& pattern) {
  if (pattern.is_of_objects())
    return std::make_unique<StorageOf<ObjectPositions, ObjectDiscovery, ObjectQueue>>(setup, pattern);
  return std::make_unique<StorageOf<DiskPositions, DiskDiscovery, DiskQueue>>(setup, pattern);
}

}  // namespace penstock::detail
