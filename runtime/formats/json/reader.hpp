// Reads JSON into values of any Shape, for parse_json() and from_jsonl(). It uses the DOM interface of simdjson,
// because the On-Demand interface does not validate the parts that it skips.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "runtime/formats/json/keys.hpp"
#include "runtime/formats/record_origin.hpp"

namespace penstock::detail {

// Owns a parser of simdjson, and keeps its memory between texts. Not thread-safe.
class JsonReader {
 public:
  // One JSON value, with its origin for errors. `line` is 0 unless the text is from a file.
  struct Text {
    std::string_view json;
    bool is_padded;  // RecordText::kPadding bytes after the text may be read
    const RecordOrigin& origin;
    std::uint64_t line;
    const FolderColumns* folders = nullptr;  // the values of members without a key
  };

  JsonReader();
  ~JsonReader();

  // Reads the text into `to`, and tells `missing` which keys it had. Throws RecordError.
  void read(const Text& text, const Shape& shape, void* to, const JsonKeys& keys, MissingKeys* missing = nullptr);
  // Reads the text for a batch. Returns false if read() would fail or have to mend the text.
  bool try_to_read(const Text& text, const Shape& shape, void* to, const JsonKeys& keys);

 private:
  struct Parser;
  const std::unique_ptr<Parser> parser_;
};

}  // namespace penstock::detail
