// The interface between rolled output, which writes the files of a dataset, and a file format.
//
// Rows wait as bytes in the spool, a hidden log on the disk. When a file has all its rows, the format writes it in one
// pass. So no format has to continue a file after a crash.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace penstock::detail {

// Writes one file, on a thread of the sink. After an error, it is destroyed without finish().
class FileEncoder {
 public:
  // Appends to the file. It does not throw: the sink notes an error, and stops after the call of the encoder.
  using Write = std::function<void(std::string_view bytes)>;

  virtual ~FileEncoder() = default;
  // Adds rows to the file. `rows` has the results of `count` calls of RolledFormat::encode.
  virtual void add(std::string_view rows, std::size_t count) = 0;
  // Adds packed rows, which a worker has already compressed: see RolledFormat::describe.
  virtual void add_packed(std::string_view packed) = 0;
  virtual void finish() = 0;
};

// The functions with which rolled output writes one format, such as CSV or Parquet.
struct RolledFormat {
  const char* kind;  // the kind of the node, as a string literal
  // Describes the result of `encode`. A restart refuses spooled rows with another signature.
  std::string signature = {};
  // Appends one row. An exception fails only that row.
  std::function<void(const void* row, std::string& rows)> encode = {};
  // Makes the encoder of one file. An exception of the encoder stops the stream.
  std::function<std::unique_ptr<FileEncoder>(FileEncoder::Write write)> open = {};
  // Describes a SinkEncoder whose add() is `encode`. Its pack() compresses the rows, or appends nothing if that does
  // not pay. With persist(), every program with the same signature must be able to use the result.
  std::function<void(bool is_persisted, std::string& out)> describe = {};
  bool has_row_groups = false;
  // Gets the path of each new file below the fixed folder of the pattern. The function may be empty.
  std::function<void(std::string_view name)> note_name = {};
};

}  // namespace penstock::detail
