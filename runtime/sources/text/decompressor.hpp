// Lets sources read files that are compressed with gzip or zstd. FileContent passes the chunks of such a file through a
// Decompressor before it parses them. The library penstock::formats implements the interface, so that the runtime needs
// neither zlib nor zstd.
#pragma once

#include <cstdint>
#include <string_view>

namespace penstock::detail {

enum class Compression : std::uint8_t { kGzip, kZstd };

// The state of decompressing one file. Not thread-safe.
class Decompressor {
 public:
  virtual ~Decompressor() = default;
  // Removes bytes from the start of `input`, and returns at most 64 KiB of output, which are valid until the next call.
  // If it neither removes nor returns any byte, it needs more input. Throws Error if the data is damaged.
  virtual std::string_view take(std::string_view& input) = 0;
  // Whether the file may end here.
  virtual bool is_complete() const = 0;
};

// Makes a decompressor, which the caller owns. The address of this function is null unless the program links
// penstock::formats.
extern "C" [[gnu::weak]] Decompressor* penstock_new_decompressor(Compression compression);

}  // namespace penstock::detail
