// Reads standard input, a pipe or a device for a source such as from_csv("-"). Unlike a file, such an input may have no
// bytes for a long time, and a plain read would then block the whole loop. So read() never waits, and the caller
// (pipe_input.cpp) waits on the loop for the descriptor of new_watch().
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

  // Returns the next bytes, which are valid until the next call. Returns no value if none are available yet, and an
  // empty view at the end of the input.
  std::optional<std::string_view> read();
  // Returns a new descriptor that is readable while read() has something to return. The caller must close it.
  int new_watch() const;

 private:
  const std::string path_;
  const int file_;
  std::vector<char> chunk_;
};

}  // namespace penstock::detail
