// The FileQueue of objects. They get longer tasks, in which a worker fetches one while it parses another. Even a large
// text stays whole if that keeps the workers busy, because its blocks would need several round trips of the source
// before they begin.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "runtime/sources/folder/file_queue.hpp"

namespace penstock::detail {

// Opens objects before their turn, to fetch their first bytes or their footers. Not thread-safe.
class ObjectQueue final : public FileQueue {
 public:
  ObjectQueue(const FileSetup& setup, const FilePattern& pattern, const FilePositions& positions,
              FileDiscovery& discovery)
      : FileQueue(setup, pattern, positions, discovery) {}

  std::shared_ptr<InputFile> open() override { return fetched_of(files_.front()).object; }
  void fetch_ahead(std::uint64_t records) override;
  BackgroundCall* pending_reader() override;

 private:
  struct FetchedObject : Fetched {
    std::shared_ptr<OpenObject> object;
    // The reader of an object with groups is made beside the loop, because that reads its footer.
    std::unique_ptr<FileReader> reader;
    std::optional<BackgroundCall> opening;
  };

  std::unique_ptr<FileReader> reader_of(File& file, const std::shared_ptr<InputFile>& opened) override;
  bool find_groups(File& file) override;
  bool stays_whole(const File& file, const Work& work) const override;
  bool is_full(const Batch& batch, const Work& work) const override;
  double result_load_of(const Batch& /*batch*/, const Work& work) const override {
    return work.bytes * result_load_per_byte_;
  }

  FetchedObject& fetched_of(File& file) const;
  BackgroundCall& opening_of(File& file) const;
};

}  // namespace penstock::detail
