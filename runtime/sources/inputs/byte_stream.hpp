// Reads standard input, a pipe or a device without blocking the loop.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace penstock::detail {

// Owns a descriptor of such an input, and polls it before each read. It does not make standard input non-blocking,
// because other programs and standard output may share that flag. Not thread-safe. Throws FileError.
class ByteStream {
 public:
  // Whether the path names a descriptor of this process: "-", /dev/stdin, or /dev/fd/63 from a shell's <(...).
  static bool is_descriptor(const std::string& path);
  static bool is_pipe_or_device(const std::string& path);

  explicit ByteStream(std::string path);
  ~ByteStream();
  ByteStream(const ByteStream&) = delete;
  ByteStream& operator=(const ByteStream&) = delete;

  // Returns nothing if no bytes are available yet, and no bytes at the end. The view is valid until the next call.
  std::optional<std::string_view> read();
  // Returns a new descriptor that is readable while read() has something to return.
  int new_watch() const;

 private:
  const std::string path_;
  const int file_;
  std::vector<char> chunk_;
};

}  // namespace penstock::detail
