// Reads JSON into values of any shape.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "runtime/formats/json/keys.hpp"
#include "runtime/formats/record_origin.hpp"

namespace penstock::detail {

// Keeps its memory between texts. Not thread-safe.
class JsonReader {
 public:
  struct Text {
    std::string_view json;
    bool is_padded;  // RecordText::kPadding bytes after it may be read
    const RecordOrigin& origin;
    std::uint64_t line;
    const FolderColumns* folders = nullptr;  // for the members without a key
  };

  JsonReader();
  ~JsonReader();

  // Throws RecordError.
  void read(const Text& text, const Shape& shape, void* to, const JsonKeys& keys, MissingKeys* missing = nullptr);
  // Returns false if read() would fail or have to mend the text.
  bool try_to_read(const Text& text, const Shape& shape, void* to, const JsonKeys& keys);

 private:
  struct Parser;
  const std::unique_ptr<Parser> parser_;
};

}  // namespace penstock::detail
