// The interface between a FileSource and the four ways in which it gets its elements: from a whole file, a tail, a
// pipe, or a folder (FolderInput).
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

  // Runs in each start(), so that lines written after it, or a file rotated after it, are not missed.
  virtual void open() {}
  virtual asio::awaitable<void> emit() = 0;
  virtual void saves(SavedState& saved) = 0;

  // Returns a test of whether the input that exists now has been emitted. The test `usual` waits until the source has
  // caught up.
  virtual PresentInput present_input(PresentInput usual) { return usual; }
  virtual void note_lag() {}
  // The progress of the source. Both figures count the files of earlier runs too.
  struct Bytes {
    std::uint64_t done = 0;
    std::uint64_t total = 0;
  };
  virtual std::optional<Bytes> progress() const { return std::nullopt; }
  // Returns the path of the file that had the last element.
  virtual const std::string& path() const { return setup_.path; }
  // Returns the origin of the first of `count` lines or rows, which begin at `line` of the file that path() names.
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
