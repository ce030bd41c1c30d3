// An open file that is read while it grows.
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

#include "runtime/files/input_file.hpp"

namespace penstock::detail {

[[noreturn]] void throw_file_error(const char* what, const std::string& path, int reason);

// Not thread-safe. Throws FileError with the path and the reason.
class FollowedFile final : public InputFile {
 public:
  // The file remembers this many bytes at its start and before its position, to notice that they were replaced.
  static constexpr std::size_t kSampleBytes = 1024;

  // Returns null if the file does not exist and `may_be_missing` is true. Throws if it cannot be opened or is not a
  // regular file. `shown` replaces the path in the result.
  static std::shared_ptr<FollowedFile> open(const std::string& path, bool may_be_missing,
                                            const std::string& shown = "");
  FollowedFile(std::string path, int file);
  ~FollowedFile() override;

  int handle() const { return file_; }
  FileStamp status_now() const override;
  std::uint64_t generation() const override { return generation_of_open(file_); }
  std::uint64_t fingerprint(absl::FunctionRef<std::uint64_t()> of_bytes) const override { return of_bytes(); }

  void go_to(std::uint64_t position) override;
  // Like read(), for a file that may be truncated at any time. Returns nullopt if check() fails. Then call start_again().
  std::optional<std::string_view> read_checked();
  std::string_view peek(std::size_t most) override;
  std::string bytes_at(std::uint64_t position, std::size_t size) const override;
  std::unique_ptr<FileRangeReader> open_range(std::uint64_t end) const override;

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

 private:
  std::string_view take(std::size_t most) override;
  std::string_view fetch(std::size_t most);
  void advance(std::string_view bytes);
  void skip_hole();
  std::uint64_t end_of_hole() const;

  const int file_;
  std::string first_bytes_;  // begin at start_
  bool may_have_hole_ = false;
  std::vector<char> chunk_;
  std::size_t peeked_ = 0;  // so many bytes of chunk_ follow the position, and the descriptor has passed them
};

}  // namespace penstock::detail
