// Opens the files that the task of a block reads on a worker. Such a file is on a disk that the worker sees, has come
// with the task, or is an object.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>

#include "penstock/detail/sources/file_source.hpp"
#include "runtime/files/open_object.hpp"
#include "runtime/sources/blocks/block.hpp"

namespace penstock::detail {

// Opens the files of splits of records, one after the other. While one object is parsed, it fetches the next ones. It
// is not thread-safe.
class SplitFiles {
 public:
  // `sent` has the bytes that have come with the task. All arguments must outlive this object.
  SplitFiles(const FileSetup& setup, const BlockHead& head, std::string_view sent)
      : setup_(setup), head_(head), sent_(sent) {}

  // Returns the file of the next split, or null if this worker does not see it.
  std::shared_ptr<InputFile> next();
  // Returns the record of that file before which the task stops reading it.
  std::uint64_t end_of_records() const;

 private:
  std::shared_ptr<InputFile> take_sent(const Split& split);
  void fetch_objects();

  const FileSetup& setup_;
  const BlockHead& head_;
  std::string_view sent_;
  std::size_t next_ = 0;
  std::deque<std::shared_ptr<OpenObject>> objects_;  // These belong to the splits from next_ on.
};

// Opens the file of a split of bytes at its first byte. Returns null if this worker does not see it.
std::shared_ptr<InputFile> open_range(const Split& split, const std::string& folder);

// Returns the text for BlockReport::storage_error after this file was read.
std::string storage_error_of(const InputFile& file);

}  // namespace penstock::detail
