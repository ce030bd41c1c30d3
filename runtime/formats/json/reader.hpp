// Reads JSON into the user's values, for parse_json() and from_jsonl(). It gets each value as a void* and a Shape,
// which describes its type (shape.hpp). It uses the DOM interface of simdjson, because the On-Demand interface does not
// validate the parts that it skips.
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

  // Reads the text into `to`. `keys` has the user's names and options for the members. If `missing` is not null, it
  // learns which keys the text had. Throws RecordError.
  void read(const Text& text, const Shape& shape, void* to, const JsonKeys& keys, MissingKeys* missing = nullptr);
  // Reads the text for the fast path, which reports no errors. Returns false if read() would fail, or would first have
  // to repair the text (mending.hpp).
  bool try_to_read(const Text& text, const Shape& shape, void* to, const JsonKeys& keys);

 private:
  struct Parser;
  const std::unique_ptr<Parser> parser_;
};

}  // namespace penstock::detail
