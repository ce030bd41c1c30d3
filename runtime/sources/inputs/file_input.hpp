// FileSource is the node behind sources such as from_textfile(). Depending on its path and its options, it reads one
// file to its end, follows a growing log (a *tail*), reads a pipe, or reads the files of a folder (FolderInput). Each
// of these four ways is a FileInput, so the node itself need not tell them apart.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "penstock/detail/sources/file_source.hpp"
#include "runtime/graph/errors/origins.hpp"

namespace penstock::detail {

// Reads the files of one source, passes their records to FileSource::emit_all(), and saves its position. An input
// survives stop(), so the next emit() continues where the last one stopped. Not thread-safe, except for open().
class FileInput : public BatchReader {
 public:
  // The source and the setup must outlive the input.
  FileInput(FileSource& source, const FileSetup& setup) : source_(source), setup_(setup) {}
  virtual ~FileInput() = default;

  // Opens the files. Each start() of the source calls it, so that the input misses neither the lines that are written
  // after start() nor a file that is rotated after it.
  virtual void open() {}
  // Emits elements until the input ends or the source is stopped.
  virtual asio::awaitable<void> emit() = 0;
  virtual void saves(SavedState& saved) = 0;

  // Returns a test that says whether the source has emitted all the input that exists now. event_time() with the option
  // any_order waits for that. `usual` is the default test, which passes when the source has caught up with its input.
  virtual PresentInput present_input(PresentInput usual) { return usual; }
  // Updates the figure in the source's reports that says how much input is still unread.
  virtual void note_lag() {}
  // The progress of the source. Both figures count the files of earlier runs too.
  struct Bytes {
    std::uint64_t done = 0;
    std::uint64_t total = 0;
  };
  virtual std::optional<Bytes> progress() const { return std::nullopt; }
  // Returns the path of the file that had the last element.
  virtual const std::string& path() const { return setup_.path; }
  // Returns the origin of the first of `count` lines or rows, which begin at `line` of the file that path() names. An
  // origin is a number that stands for a file and a line, so that error messages can say where an element came from.
  virtual OriginId origin_of(std::uint64_t line, std::uint64_t count) = 0;

 protected:
  OriginMaker::Unit unit() const { return setup_.counts_rows ? OriginMaker::Unit::kRow : OriginMaker::Unit::kLine; }

  FileSource& source_;
  const FileSetup& setup_;
};

std::unique_ptr<FileInput> make_whole_file_input(FileSource& source, const FileSetup& setup);
std::unique_ptr<FileInput> make_tail_input(FileSource& source, const FileSetup& setup);
std::unique_ptr<FileInput> make_pipe_input(FileSource& source, const FileSetup& setup);

}  // namespace penstock::detail
