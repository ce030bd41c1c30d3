// The interface through which readers get the bytes of a local file (FollowedFile) or of an object (OpenObject).
//
// A request for an object takes too long for a loop. So a reader on a loop first asks pending(), and waits for that call.
// The functions that return bytes block until these have arrived.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "penstock/error.hpp"
#include "runtime/files/file_identity.hpp"

namespace penstock::detail {

class BackgroundCall;

// A file cannot be opened or read. The source adds its name to the message.
class FileError : public Error {
 public:
  using Error::Error;
};

// Reads a part of an InputFile forwards, without moving the position of that file. It must not outlive the file.
class FileRangeReader {
 public:
  virtual ~FileRangeReader() = default;

  // Says that so many bytes from the position on will be read.
  virtual void expect(std::uint64_t /*position*/, std::uint64_t /*bytes*/) {}
  // Returns the call for which read() would wait, or null.
  virtual BackgroundCall* pending(std::uint64_t /*position*/) { return nullptr; }
  // Returns at least one byte, or none if the file has lost some of them. The view is valid until the next call.
  virtual std::string_view read(std::uint64_t position, std::size_t most) = 0;
};

// An open file with a position. It is not thread-safe, and its functions throw FileError with the path and the reason.
class InputFile {
 public:
  static constexpr std::size_t kChunkBytes = std::size_t{64} << 10;

  // The reason why the storage has not delivered some bytes.
  struct Problem {
    std::string message;
    bool has_changed = false;
    std::optional<FileStamp> successor = {};  // This version has replaced the file. A deleted file has none.
  };

  virtual ~InputFile() = default;
  InputFile(const InputFile&) = delete;
  InputFile& operator=(const InputFile&) = delete;

  const std::string& path() const { return path_; }
  // Returns the status with which the file was opened or last checked.
  const FileStamp& status() const { return status_; }
  virtual FileStamp status_now() const { return status_; }
  // Returns the value for FileStamp::generation, which status() leaves out.
  virtual std::uint64_t generation() const { return 0; }
  // Returns a checksum of the whole content if the storage has one. Otherwise it returns the result of `of_bytes`,
  // which may read the file without waiting for the network. State files contain these checksums.
  virtual std::uint64_t fingerprint(absl::FunctionRef<std::uint64_t()> of_bytes) const = 0;
  // Returns the first problem of the storage. Libraries and parsers reword errors, so callers find the cause here.
  virtual std::optional<Problem> problem() const { return std::nullopt; }

  // ---- at the position

  std::uint64_t position() const { return position_; }
  // Returns the position at which the content begins, after a hole.
  std::uint64_t start() const { return start_; }
  // Returns some bytes before the position, by which a change of the file can be noticed. It may be empty.
  const std::string& last_bytes() const { return last_bytes_; }
  virtual void go_to(std::uint64_t position) = 0;
  // Says that the reader will want so many bytes from the position on, and no further ones.
  virtual void expect_only(std::uint64_t /*bytes*/) {}
  // Returns the call for which read() would wait, or null.
  virtual BackgroundCall* pending() { return nullptr; }
  // Returns the next bytes, or nothing at the end of the file. The view is valid until the next call.
  std::string_view read(std::size_t most = kChunkBytes) { return take(most); }
  // Returns the next bytes without moving the position. The next read() returns them again without a system call.
  virtual std::string_view peek(std::size_t most) = 0;

  // ---- at any position

  // Returns fewer bytes at the end of the file.
  virtual std::string bytes_at(std::uint64_t position, std::size_t size) const = 0;
  // Does the same, but leaves out the bytes for which it would have to wait for the network.
  virtual std::string bytes_at_hand(std::uint64_t position, std::size_t size) const { return bytes_at(position, size); }
  // Returns a reader of the bytes before `end`.
  virtual std::unique_ptr<FileRangeReader> open_range(std::uint64_t end) const = 0;
  // Returns how many small ranges are worth opening before they are needed.
  virtual std::size_t most_ranges_ahead() const { return 0; }

 protected:
  InputFile(std::string path, FileStamp status) : path_(std::move(path)), status_(std::move(status)) {}

  // Implements read().
  virtual std::string_view take(std::size_t most) = 0;

  const std::string path_;
  FileStamp status_;
  std::uint64_t position_ = 0;
  std::uint64_t start_ = 0;
  std::string last_bytes_;
};

}  // namespace penstock::detail
