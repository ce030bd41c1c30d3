// Passes the bytes of one file to its parser. Decompresses them, and skips those that existed at the start.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "penstock/detail/sources/file_source.hpp"
#include "runtime/sources/decompressor.hpp"
#include "runtime/sources/file_parser.hpp"
#include "runtime/sources/followed_file.hpp"

namespace penstock::detail {

// It is used like a FileParser. After UnreadableFile, it ignores the rest of the file.
class FileContent {
 public:
  // `setup` must outlive it.
  explicit FileContent(const FileSetup& setup) : setup_(setup), parser_(setup.make_parser()) {}

  // Call it first. An element that is unfinished at this position is returned once the writer has continued it.
  void skip_to(FollowedFile& file, std::uint64_t position);

  void append(std::string_view bytes);
  void pause() { is_paused_ = true; }
  void end() { is_ending_ = true; }
  bool next(void* element);

  // Another run starts to parse at `offset`, and drops `taken` elements. That is 0 unless the file is compressed or
  // converted.
  struct Bookmark {
    std::uint64_t offset = 0;
    std::uint64_t skips_to = 0;  // the position of skip_to(), if that comes first
    std::uint64_t taken = 0;     // errors count too
    std::string notes = {};      // of the parser; empty at the start of the file
  };
  // `position` is the end of the bytes that it has got.
  const Bookmark& bookmark(std::uint64_t position);
  // Call it first. It moves the file.
  void resume(FollowedFile& file, const Bookmark& bookmark);

 private:
  enum class Form : std::uint8_t { kUnknown, kKnown, kUnreadable };

  bool take(void* element);
  bool feed();
  bool feed_bytes();
  bool detect();
  void skip_elements();

  const FileSetup& setup_;
  const std::unique_ptr<FileParser> parser_;
  std::unique_ptr<Decompressor> decompressor_;
  Form form_ = Form::kUnknown;
  std::string input_;
  std::size_t used_ = 0;       // of input_
  std::uint64_t to_skip_ = 0;  // bytes of the file
  bool is_skipping_ = false;
  bool only_skipped_ = false;
  bool is_paused_ = false;
  bool is_ending_ = false;
  Bookmark bookmark_;
  std::uint64_t to_drop_ = 0;
};

}  // namespace penstock::detail
