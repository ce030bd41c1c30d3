// The FileQueue of local files. If the workers cannot see a small file, its task brings the bytes along.
#pragma once

#include <memory>
#include <string>

#include "runtime/sources/folder/file_queue.hpp"

namespace penstock::detail {

// Opens each file only at its turn, and keeps the tasks short. Not thread-safe.
class DiskQueue final : public FileQueue {
 public:
  DiskQueue(const FileSetup& setup, const FilePattern& pattern, const FilePositions& positions,
            FileDiscovery& discovery)
      : FileQueue(setup, pattern, positions, discovery) {}

  std::shared_ptr<InputFile> open() override;

 private:
  std::unique_ptr<FileReader> reader_of(File& file, const std::shared_ptr<InputFile>& opened) override;
  bool find_groups(File& file) override;
  bool add_content(Split& split, std::string& content) const override;
  bool stays_whole(const File& file, const Work& work) const override;
  bool is_full(const Batch& batch, const Work& /*work*/) const override { return batch.load >= kLoadOfBatch; }
  double result_load_of(const Batch& batch, const Work& /*work*/) const override { return batch.load; }
  double least_load_per_byte() const override;
};

}  // namespace penstock::detail
