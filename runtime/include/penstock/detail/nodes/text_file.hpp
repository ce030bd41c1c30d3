// Appends lines to a file. A line is written completely or not at all.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "penstock/token.hpp"

namespace penstock {
class SavedState;
}

namespace penstock::detail {

class OutputLedger;

// A program that links persist() may have to keep the file as it is. There, truncation and the start text wait for the
// first line, flush() or snapshot.
//
// Not thread-safe.
class TextFile {
 public:
  // Throws Error with the path and the reason if the file cannot be opened. `kind` begins the messages.
  TextFile(std::string path, bool truncate, const char* kind = "sink_to_textfile");
  // Writes to standard output.
  explicit TextFile(const char* kind);
  ~TextFile();  // writes buffered lines, and logs an error
  TextFile(const TextFile&) = delete;
  TextFile& operator=(const TextFile&) = delete;

  // Writes the result of `text` before the first line.
  void start_with(std::function<std::string()> text);
  // Buffers a line, and writes the buffer if it has more than `wait_bytes`. If writing fails, drops this line, keeps
  // the earlier ones, and throws Unavailable. Holds the token until the line is written.
  void append(std::string_view text, std::string_view end_of_line, const Token& token, std::size_t wait_bytes);
  // Writes the buffer. Throws Unavailable.
  void flush();
  // Saves the length of a regular file, or cuts it back to that length.
  void saves(SavedState& saved);

 private:
  struct Truncation;

  void start();
  void append_persisted(std::size_t before, const Token& token);
  // Returns the number of bytes written. If it is too small, errno has the reason.
  std::size_t write_waiting();
  // Removes the last bytes of the file if possible.
  void take_back(std::size_t bytes);
  // The message for errno.
  std::string cannot(const char* what) const;

  const char* const kind_;
  const std::string path_;
  const int file_;
  std::string waiting_;
  std::vector<Token> tokens_;  // of the lines in waiting_
  bool has_started_ = false;
  std::shared_ptr<Truncation> truncation_;  // that still has to happen
  std::function<std::string()> start_text_;
  std::shared_ptr<OutputLedger> ledger_;  // null unless it is persisted
  std::int64_t last_cut_ = 0;
  bool has_warned_ = false;
  bool awaits_snapshot_ = false;  // persist() has begun, and has not accepted the file
};

}  // namespace penstock::detail
