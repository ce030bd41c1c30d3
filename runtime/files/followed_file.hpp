// An open file that is read while it grows, or one version of an object.
#pragma once

#include <sys/stat.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "penstock/error.hpp"
#include "runtime/files/file_identity.hpp"

namespace penstock::detail {

class OpenObject;
enum class ObjectReader : std::uint8_t;

// A file cannot be opened or read. The source adds its name to the message.
class FileError : public Error {
 public:
  using Error::Error;
};
[[noreturn]] void throw_file_error(const char* what, const std::string& path, int reason);

// Not thread-safe. Throws FileError with the path and the reason.
class FollowedFile {
 public:
  static constexpr std::size_t kChunkBytes = std::size_t{64} << 10;
  // The file remembers this many bytes at its start and before its position, to notice that they were replaced.
  static constexpr std::size_t kSampleBytes = 1024;

  // Returns null if the file does not exist and `may_be_missing` is true. Throws if it cannot be opened or is not a
  // regular file. `shown` replaces the path in the result.
  static std::shared_ptr<FollowedFile> open(const std::string& path, bool may_be_missing,
                                            const std::string& shown = "");
  FollowedFile(std::string path, int file);
  // Opens an object, which has no handle(), and does not support peek() and the functions for files that change. Its
  // read() and bytes_at() wait for the network: see open_object.hpp.
  FollowedFile(std::string path, const FileStamp& version, ObjectReader reader);
  ~FollowedFile();
  FollowedFile(const FollowedFile&) = delete;
  FollowedFile& operator=(const FollowedFile&) = delete;

  const std::string& path() const { return path_; }
  int handle() const { return file_; }
  // Returns null for a local file.
  OpenObject* object() const { return object_.get(); }
  std::uint64_t position() const { return position_; }
  // The status at open(), or at the last check() that returned true.
  const FileStamp& status() const { return status_; }
  FileStamp status_now() const;

  void go_to(std::uint64_t position);
  // Returns the next bytes, or nothing at the end of the file. The view is valid until the next call.
  std::string_view read(std::size_t most = kChunkBytes);
  // The same for a file that may be truncated at any time. Returns nullopt if check() fails. Then call start_again().
  std::optional<std::string_view> read_checked();

  // Returns the next bytes without moving the position. The next read() returns them again without a system call.
  std::string_view peek(std::size_t most);
  // Does not move the position. Returns fewer bytes at the end of the file.
  std::string bytes_at(std::uint64_t position, std::size_t size) const;
  // Some bytes before the position.
  const std::string& last_bytes() const { return last_bytes_; }

  // Returns false if the file was truncated, even if it has grown again.
  bool check();
  // Whether `other` has the content that this file had up to its position.
  bool was_copied_to(const FollowedFile& other) const;
  // Whether this file begins with the first bytes of `other`.
  bool starts_like(const FollowedFile& other) const;
  // Goes to the start of the new content after a truncation.
  void start_again();

  // Enough to recognise the file in another run.
  struct Samples {
    std::string path;
    std::uint64_t inode = 0;
    std::uint64_t start = 0;
    std::uint64_t position = 0;
    std::string first_bytes;
    std::string last_bytes;
  };
  Samples samples() const;
  // Goes to the position of the samples. Returns false if the file has another content.
  bool continue_from(const Samples& samples);
  std::uint64_t start() const { return start_; }

 private:
  std::string_view fetch(std::size_t most);
  void advance(std::string_view bytes);
  void skip_hole();
  std::uint64_t end_of_hole() const;

  const std::string path_;
  const int file_;
  const std::unique_ptr<OpenObject> object_;
  FileStamp status_;
  std::uint64_t position_ = 0;
  std::uint64_t start_ = 0;  // of the content, after a hole
  std::string first_bytes_;  // begin at start_
  std::string last_bytes_;   // end at position_
  bool may_have_hole_ = false;
  std::vector<char> chunk_;
  std::size_t peeked_ = 0;  // so many bytes of chunk_ follow the position, and the descriptor has passed them
};

}  // namespace penstock::detail
