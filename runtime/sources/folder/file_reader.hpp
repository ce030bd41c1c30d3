// The interface through which the source of a folder reads the records of one complete file, in the client or on a
// worker. So that source needs to know no format. from_parquet() implements the interface itself, and file_reader.cpp
// implements it for all text formats, such as CSV.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/files/open_object.hpp"
#include "runtime/sources/blocks/read_ahead.hpp"
#include "runtime/sources/text/file_parser.hpp"

namespace penstock::detail {

// A cursor over the records of one file. A record that fails counts like any other, so a number of records is a
// position. All functions may throw FileError, or UnreadableFile with the path. Not thread-safe.
class FileReader : public BatchReader {
 public:
  virtual ~FileReader() = default;

  // Fills a fresh element and returns kElement, or returns kNothing at the end of the file. Throws Error for one
  // record. It may return kBusy instead of working for long, and kWait for the bytes of an object.
  virtual Found next(void* element) = 0;
  // Skips the next records. They may be all that are left.
  virtual void skip(std::uint64_t records) = 0;

  // Returns the number of records in each group of a file with random access, such as the row groups of Parquet.
  // Workers then read the groups.
  virtual std::vector<std::uint64_t> groups() const { return {}; }
  // Says that the records before this one will be read, so that a reader of an object can fetch their groups ahead.
  virtual void expect_until(std::uint64_t /*record*/) {}

  // ---- for files without groups, in which skip() is slow

  // A position in the file. `notes` encodes a point at which the reader can resume, and `records` counts the records
  // after that point. Another run continues with resume(notes) and then skip(records). With empty notes, it only skips.
  struct Place {
    std::string notes;
    std::uint64_t records = 0;
  };
  virtual std::optional<Place> place() { return std::nullopt; }
  virtual void resume(std::string_view /*notes*/) {}
  // Returns how many bytes of the file were read, for reports of the progress.
  virtual std::uint64_t done_bytes() const { return 0; }
  // From now on, next() may also return the results of blocks.
  virtual void allow_blocks() {}
};

// Calls FileSetup::make_reader, or else reads the file as text, up to its size at open(). `setup` must outlive the
// result.
std::unique_ptr<FileReader> open_reader(const FileSetup& setup, const std::shared_ptr<InputFile>& file);

// A source or a task fetches ahead in at most this many further objects.
inline constexpr std::size_t kMostObjectsAhead = 16;
// Begins to fetch the bytes of an object that its reader will need first, up to about `most`. Returns their number.
std::uint64_t fetch_start(const FileSetup& setup, OpenObject& object, std::uint64_t most);

}  // namespace penstock::detail
