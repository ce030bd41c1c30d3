// Lets Arrow read a Parquet file that is an object. Arrow reads each column in small steps, and a request for each step
// would be slow. But the footer says where the columns of a row group are. So this code fetches the wanted ones in a
// few large requests, several at a time, and serves Arrow from memory.
#pragma once

#include <arrow/io/interfaces.h>
#include <parquet/metadata.h>

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "runtime/files/open_object.hpp"

namespace penstock::detail {

// An object as a file for Arrow. It divides the wanted columns of each group into *pieces*, each of which is one
// request. If a group is too large for the memory, it evicts the pieces that were used longest ago. All functions except
// has_group() may block. Not thread-safe.
class ObjectColumns final : public arrow::io::RandomAccessFile {
 public:
  // The pieces of the present group take at most this much memory.
  static constexpr std::uint64_t kMostBytes = std::uint64_t{64} << 20;

  // The object must outlive this file, and must not be empty.
  explicit ObjectColumns(OpenObject& object) : object_(object) {}

  bool is_read_on_loop() const { return object_.is_read_on_loop(); }

  // Makes `first` the present group, and begins to fetch these columns of it. It may also fetch those of the next
  // groups, before `end`.
  void fetch(const parquet::FileMetaData& footer, int first, int end, const std::vector<int>& leaves);
  // Whether all pieces of the present group have arrived.
  bool has_group() const;

  arrow::Result<std::int64_t> Read(std::int64_t size, void* out) override;
  arrow::Result<std::shared_ptr<arrow::Buffer>> Read(std::int64_t size) override;
  arrow::Status Seek(std::int64_t position) override;
  arrow::Result<std::int64_t> Tell() const override { return static_cast<std::int64_t>(position_); }
  arrow::Result<std::int64_t> GetSize() override { return static_cast<std::int64_t>(object_.size()); }
  arrow::Status Close() override { return arrow::Status::OK(); }
  bool closed() const override { return false; }

 private:
  struct Piece {
    std::uint64_t begin;
    std::uint64_t end;
    bool begins_column;
    std::unique_ptr<ObjectRange> range = {};  // It is null before the request, and after an eviction.
    std::uint64_t used_at = 0;
  };
  using Group = std::vector<Piece>;  // The pieces are sorted, and do not overlap.

  Group plan(const parquet::RowGroupMetaData& group, const std::vector<int>& leaves) const;
  void request(Piece& piece);
  void evict();
  std::uint64_t read_some(char* out, std::uint64_t most);

  OpenObject& object_;
  std::map<int, Group> groups_;  // The first entry is the present group.
  std::uint64_t position_ = 0;
  std::uint64_t uses_ = 0;
};

}  // namespace penstock::detail
