// Reads one version of an object (object_store.hpp) in ranges, several at a time. Each request names the ETag, so the
// bytes of two versions are never mixed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "runtime/files/background_call.hpp"
#include "runtime/files/input_file.hpp"
#include "runtime/files/object_store.hpp"

namespace penstock::detail {

// Says who reads an object. Sources run on a loop, and one that watches outlasts each outage.
enum class ObjectReader : std::uint8_t { kTask, kSource, kWatchingSource };

// Returns the stamp of an object. Its inode stands for the path and the ETag, so no object is taken for a renamed one.
FileStamp stamp_of_object(const ObjectInfo& object);

// Makes the request, and throws its errors as FileError. For a source that watches, it logs an outage instead, and
// repeats the request until `stop`.
void request_for(ObjectReader reader, const std::stop_token& stop, absl::FunctionRef<void()> request);

class OpenObject;

// A range of an object, which is fetched from its construction on. It must not be empty, nor outlive the object.
class ObjectRange {
 public:
  // One request gets at most this many bytes, because a server is faster with several connections.
  static constexpr std::uint64_t kUsualBytes = std::uint64_t{2} << 20;

  ObjectRange(const OpenObject& object, std::uint64_t begin, std::uint64_t end);

  std::uint64_t begin() const { return begin_; }
  std::uint64_t end() const { return end_; }
  BackgroundCall* pending() { return call_.pending(); }
  // Returns the bytes from this position of the object to the end of the range.
  std::string_view bytes_from(std::uint64_t position);

 private:
  const std::uint64_t begin_;
  const std::uint64_t end_;
  const std::unique_ptr<char[]> bytes_;
  BackgroundCall call_;
};

// Reads an object forwards, and fetches ahead of its position. It fetches the further ahead the more was read, so a
// source that needs only a header or one bad row wastes few bytes. It is not thread-safe.
class ObjectStream final : public FileRangeReader {
 public:
  static constexpr std::uint64_t kLeastAhead = std::uint64_t{64} << 10;
  static constexpr std::uint64_t kMostAhead = std::uint64_t{16} << 20;

  // The object must outlive the stream, which fetches nothing beyond `end`.
  ObjectStream(const OpenObject& object, std::uint64_t end) : object_(object), end_(end) {}

  void set_end(std::uint64_t end) { end_ = end; }
  void expect(std::uint64_t position, std::uint64_t bytes) override;
  BackgroundCall* pending(std::uint64_t position) override;
  std::string_view read(std::uint64_t position, std::size_t most) override;

 private:
  void fetch_from(std::uint64_t position);

  const OpenObject& object_;
  std::uint64_t end_;
  std::uint64_t ahead_ = kLeastAhead;
  std::deque<ObjectRange> ranges_;
};

// One version of an object, with the bytes that were fetched ahead for its reader. Opening it makes no request. Only
// problem() is thread-safe.
class OpenObject final : public InputFile {
 public:
  OpenObject(std::string path, const FileStamp& version, ObjectReader reader);

  std::uint64_t fingerprint(absl::FunctionRef<std::uint64_t()> /*of_bytes*/) const override {
    return checksum_of_etag(status_);
  }
  std::optional<Problem> problem() const override;

  void go_to(std::uint64_t position) override { position_ = position; }
  void expect_only(std::uint64_t bytes) override;
  BackgroundCall* pending() override { return stream_.pending(position_); }
  std::string_view peek(std::size_t most) override;
  std::string bytes_at(std::uint64_t position, std::size_t size) const override;
  std::string bytes_at_hand(std::uint64_t position, std::size_t size) const override;
  std::unique_ptr<FileRangeReader> open_range(std::uint64_t end) const override;
  std::size_t most_ranges_ahead() const override { return kMostRangesAhead; }

  std::uint64_t size() const { return status_.size; }
  bool is_read_on_loop() const { return reader_ != ObjectReader::kTask; }
  ObjectStream& stream() { return stream_; }
  // Returns the last bytes, where Parquet has its footer. The object must not be empty.
  ObjectRange& tail();

 private:
  static constexpr std::size_t kMostRangesAhead = 32;

  friend ObjectRange;
  std::string_view take(std::size_t most) override;
  void fetch(std::uint64_t offset, std::span<char> buffer, const std::stop_token& stop) const;

  const ObjectReader reader_;
  mutable Mutex mutex_;
  mutable std::optional<Problem> problem_ PENSTOCK_GUARDED_BY(mutex_);
  std::string first_bytes_;  // read() has returned them, so they need no second request.
  ObjectStream stream_{*this, size()};
  std::optional<ObjectRange> tail_;
};

}  // namespace penstock::detail
