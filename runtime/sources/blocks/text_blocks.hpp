// Cuts the bytes of one file into blocks for the workers, before the parser has seen them.
//
// A worker reads a block as the parser would in its present state. Its results count only if the parser then reaches that byte
// in exactly that state. Otherwise the parser gets the bytes, as it does those of all bad rows. So no result depends on
// where a block was cut, and the source has no position within a block that it has not emitted.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "runtime/sources/blocks/read_ahead.hpp"
#include "runtime/sources/text/file_parser.hpp"

namespace penstock::detail {

// Not thread-safe.
class TextBlocks {
 public:
  // Both must outlive it.
  TextBlocks(const FileSetup& setup, FileParser& parser) : setup_(setup), parser_(parser) {}

  // Stores the bytes, or gives them to the parser.
  void append(std::string_view bytes);
  // Makes a block of the next bytes of the file without reading them, and moves the file. Returns false if it cannot.
  bool skip_in(const std::shared_ptr<FollowedFile>& file);

  // Call it when the parser needs more bytes. Returns no value if the parser has got some. Throws UnreadableFile.
  std::optional<Found> next();
  // From now on, next() needs no more bytes until it has used all of them. Returns false if it has none.
  bool drain();

  // Whether the next bytes would wait for a block to fill.
  bool is_open() const { return is_open_; }
  // The bytes that it stores.
  std::uint64_t bytes() const;

 private:
  struct Block {
    std::uint64_t size = 0;
    std::string bytes;                   // unless it has a file
    std::shared_ptr<FollowedFile> file;  // the block begins at `offset`
    std::uint64_t offset = 0;
    std::string notes;
    std::shared_ptr<ReadAhead::Task> task = std::make_shared<ReadAhead::Task>();
    std::uint64_t setbacks = 0;   // before it was submitted
    std::uint64_t used = 0;       // bytes
    std::uint64_t own_until = 0;  // the parser gets the bytes before it
  };
  struct Chance {
    std::shared_ptr<BlockRoute> route;
    FileParser::BlockStart start;
  };

  std::optional<Chance> chance();
  bool cut(const Chance& chance);
  void submit(Block block, const Chance& chance, Split split);
  std::optional<Found> use(Block& block);
  void review(Block& block);
  void set_back(const Block& block);
  void feed_from(Block& block);

  const FileSetup& setup_;
  FileParser& parser_;
  ReadAhead ahead_{setup_};
  std::deque<Block> blocks_;
  std::string open_;   // follows the blocks
  std::string spare_;  // the memory of an earlier block
  bool is_open_ = false;
  bool is_draining_ = false;
  std::size_t block_bytes_ = std::min(4 * block_sizes().least, block_sizes().most);
  std::size_t result_bytes_ = kMostResultBytesOfBlock;  // that a block of this size is expected to have
  std::uint64_t setbacks_ = 0;
  std::uint64_t pause_bytes_ = 0;  // the parser gets so many bytes before the next block
  std::uint64_t last_pause_ = 0;
};

}  // namespace penstock::detail
