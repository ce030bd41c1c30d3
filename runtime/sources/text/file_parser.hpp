// Makes elements of the bytes of one file.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "penstock/detail/sources/record_batch.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {

class FollowedFile;

// No more elements can be read from the file. The source stops, and no policy skips the error.
class UnreadableFile : public Error {
 public:
  using Error::Error;
  bool is_outage() const override { return true; }
};

// After each other call, call next() until it returns false. Not thread-safe.
class FileParser : public BatchReader {
 public:
  virtual ~FileParser() = default;

  virtual void append(std::string_view bytes) = 0;
  // No more bytes are available for now. A parser that looks ahead must decide with the bytes that it has.
  virtual void pause() {}
  // Makes next() return an unfinished last element too. More bytes may follow later.
  virtual void end() = 0;
  // Fills `element`, or skips an element if that is null. Returns false if more bytes are needed. Throws UnreadableFile,
  // or Error for a single element.
  virtual bool next(void* element) = 0;

  // The line where the last element of next() begins, and the line of the position. They count from 1, and 0 means unknown.
  std::uint64_t record_line() const { return record_line_; }
  virtual std::uint64_t next_line() const = 0;

  // Skips the elements before this position without reading all of them. Returns false if the parser cannot do that.
  virtual bool skip_to(FollowedFile& /*file*/, std::uint64_t /*position*/) { return false; }

  // Where the next element begins, for another run.
  struct Place {
    std::size_t unused_bytes;  // of those that it has got
    std::string notes;         // for resume(); not empty
  };
  // Returns nothing if the parser cannot tell, for example because it converts the text.
  virtual std::optional<Place> place() const = 0;
  // The options that decide which lines are elements. Without a place, another run finds its position by counting those.
  virtual std::string division() const { return ""; }
  // Prepares a new parser for the bytes from that place on.
  virtual void resume(std::string_view notes) = 0;

  // ---- for blocks, which another parser reads on a worker: see text_blocks.hpp

  // The byte that usually ends a record, if there is one.
  virtual std::optional<char> record_end() const { return '\n'; }
  struct BlockStart {
    std::string notes;               // for begin_block(); equal notes mean that the parser would read a block alike
    std::optional<char> quote = {};  // record_end() has occurred between two of them
  };
  // Returns nothing unless it has used all bytes, and a record begins next.
  virtual std::optional<BlockStart> block_start() = 0;
  // Goes on as if it had read these bytes.
  virtual void pass_over(std::uint64_t bytes, std::uint64_t lines) = 0;

  // For a new parser.
  virtual void begin_block(std::string_view notes) { resume(notes); }
  struct Progress {
    std::size_t unused_bytes;
    std::uint64_t lines;
    std::uint64_t changes;  // it differs after the notes of block_start() may have changed
  };
  virtual Progress progress() = 0;

 protected:
  std::uint64_t record_line_ = 0;
};

// Logs a warning of a parser.
void warn_of_input(const std::string& text);

// While it exists, such warnings of this thread are only counted.
class QuietParsing {
 public:
  explicit QuietParsing(std::size_t& warnings);
  ~QuietParsing();
  QuietParsing(const QuietParsing&) = delete;
  QuietParsing& operator=(const QuietParsing&) = delete;
};

// Limits the warnings that many files have in common.
class RepeatedWarnings {
 public:
  static constexpr std::size_t kMostPerMinute = 5;  // of each kind

  // While it exists, the warnings of this thread are limited.
  class Scope {
   public:
    explicit Scope(RepeatedWarnings& warnings);
    ~Scope();
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;
  };

  void warn(const std::string& text);

 private:
  std::map<std::string, std::size_t> counts_;
  std::chrono::steady_clock::time_point until_;
};

}  // namespace penstock::detail
