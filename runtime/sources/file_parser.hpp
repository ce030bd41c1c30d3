// Makes elements of the bytes of one file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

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
class FileParser {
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

  // Skips the elements before this position without reading all of them. Returns false if the parser cannot do that.
  virtual bool skip_to(FollowedFile& /*file*/, std::uint64_t /*position*/) { return false; }

  // Where the next element begins, for another run.
  struct Place {
    std::size_t unused_bytes;  // of those that it has got
    std::string notes;         // for resume(); not empty
  };
  // Returns nothing if the parser cannot tell, for example because it converts the text.
  virtual std::optional<Place> place() const = 0;
  // Prepares a new parser for the bytes from that place on. It may read the start of the file.
  virtual void resume(FollowedFile& file, std::string_view notes) = 0;
};

}  // namespace penstock::detail
