// Passes the bytes of one file to its parser. Decompresses them, and skips those that existed at the start.
#pragma once

#include <cstddef>
#include <cstdint>
#include <exception>
#include <memory>
#include <string>
#include <string_view>

#include "penstock/detail/sources/file_source.hpp"
#include "runtime/files/followed_file.hpp"
#include "runtime/graph/errors/origins.hpp"
#include "runtime/sources/blocks/text_blocks.hpp"
#include "runtime/sources/text/decompressor.hpp"
#include "runtime/sources/text/file_parser.hpp"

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
  Found next(void* element);
  std::size_t peek(RecordBatch& batch) {
    const std::size_t records = form_ == Form::kKnown && !is_skipping_ && to_drop_ == 0 ? parser_->peek(batch) : 0;
    batch.set_first_line(parser_->next_line());
    return records;
  }
  OriginMaker& origins() { return origins_; }
  void advance(std::size_t records) {
    parser_->advance(records);
    bookmark_.taken += records;
  }
  // Whether bytes wait for a block to fill. Then flush() makes next() go on without more of them.
  bool reads_ahead() const { return ahead_.is_open(); }
  void flush() { is_flushing_ = true; }
  // Instead of append(): see TextBlocks::skip_in().
  bool skip_in(const std::shared_ptr<FollowedFile>& file) {
    return !decompressor_ && used_ == input_.size() && form_ == Form::kKnown && ahead_.skip_in(file);
  }
  // How many of the bytes that it has got are not yet part of an element. For a compressed or converted file, this lacks
  // those that the parser has.
  std::uint64_t unparsed_bytes() const;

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
  // Drops the next elements. It must not be reading ahead.
  void drop(std::uint64_t elements) {
    to_drop_ += elements;
    bookmark_.taken += elements;
  }

 private:
  // kRefused is like kUnreadable, but the parser still knows the position of the row that it has refused.
  enum class Form : std::uint8_t { kUnknown, kKnown, kRefused, kUnreadable };

  bool take(void* element);
  bool feed();
  bool feed_bytes();
  bool detect();
  void skip_elements();

  const FileSetup& setup_;
  const std::unique_ptr<FileParser> parser_;
  TextBlocks ahead_{setup_, *parser_};
  std::unique_ptr<Decompressor> decompressor_;
  std::exception_ptr corruption_;  // it follows the bytes that were read ahead
  Form form_ = Form::kUnknown;
  std::string input_;
  std::size_t used_ = 0;       // of input_
  std::uint64_t to_skip_ = 0;  // bytes of the file
  bool is_skipping_ = false;
  bool only_skipped_ = false;
  bool is_paused_ = false;
  bool is_flushing_ = false;
  bool is_ending_ = false;
  Bookmark bookmark_;
  OriginMaker origins_;
  std::uint64_t to_drop_ = 0;
};

// Whether the file is plain text, and has no line end just before or after this position.
bool is_within_a_line(const FileSetup& setup, const FollowedFile& file, std::uint64_t position);
// Whether the file is compressed, and lacks its end or is damaged. It decompresses `most_bytes` at most to find that out.
bool is_cut_off(const FollowedFile& file, std::uint64_t most_bytes);

}  // namespace penstock::detail
