// The four ways in which a FileSource gets its elements: from a whole file, a tail, a pipe, or a folder (FolderInput).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "penstock/detail/sources/file_source.hpp"
#include "runtime/graph/errors/origins.hpp"

namespace penstock::detail {

// It survives stop(), so the next emit() continues where this one stopped. Not thread-safe, except for open().
class FileInput : public BatchReader {
 public:
  // Both must outlive it.
  FileInput(FileSource& source, const FileSetup& setup) : source_(source), setup_(setup) {}
  virtual ~FileInput() = default;

  // Runs in each start(), so that lines written after it, or a file rotated after it, are not missed.
  virtual void open() {}
  virtual asio::awaitable<void> emit() = 0;
  virtual void saves(SavedState& saved) = 0;

  // `usual` waits until the source has caught up.
  virtual PresentInput present_input(PresentInput usual) { return usual; }
  virtual void note_lag() {}
  // They count the files of earlier runs too.
  struct Bytes {
    std::uint64_t done = 0;
    std::uint64_t total = 0;
  };
  virtual std::optional<Bytes> progress() const { return std::nullopt; }
  // The file of the last element.
  virtual const std::string& path() const { return setup_.path; }
  // Returns the origin of the first of so many lines or rows of that file.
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
