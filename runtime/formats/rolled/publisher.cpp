#include "runtime/formats/rolled/publisher.hpp"

#include <unistd.h>

#include <exception>
#include <list>
#include <set>
#include <string>

#include "penstock/error.hpp"
#include "runtime/state/output_ledger.hpp"

namespace penstock::detail::rolling {
namespace {

// Joins small writes, and keeps an error away from the encoder's library.
class EncodedBytes {
 public:
  explicit EncodedBytes(DiskFile& file) : file_(file) {}

  void add(std::string_view bytes) noexcept {
    constexpr std::size_t kBufferBytes = std::size_t{128} << 10;
    try {
      if (buffer_.size() + bytes.size() < kBufferBytes) return static_cast<void>(buffer_ += bytes);
      flush();
      file_.append(bytes);
    } catch (...) {
      error_ = std::current_exception();
    }
  }
  void check() const {
    if (error_) std::rethrow_exception(error_);
  }
  void flush() {
    check();
    file_.append(buffer_);
    buffer_.clear();
  }

 private:
  DiskFile& file_;
  std::string buffer_;
  std::exception_ptr error_;
};

void build_all(const DiskWork& work, const RolledFormat& format, const std::atomic<bool>& is_cancelled) {
  std::list<DiskFile> files;
  for (const DiskWork::Build& build : work.builds) {
    EncodedBytes out(files.emplace_back(path_in(work.folder, build.file), DiskFile::Mode::kCreate));
    const auto encoder = format.open([&out](std::string_view bytes) { out.add(bytes); });
    read_chunks(work.folder, build.last, [&](std::string_view rows, std::size_t count) {
      if (is_cancelled) throw Unavailable("the sink was destroyed");
      encoder->add(rows, count);
      out.check();
    });
    encoder->finish();
    out.flush();
    files.back().begin_sync();
  }
  for (const DiskFile& file : files) file.sync();
}

}  // namespace

void DiskWork::run(const RolledFormat& format, const std::atomic<bool>& is_cancelled) {
  for (const WorkFile file : unused) ::unlink(path_in(folder, file).c_str());
  std::set<std::filesystem::path> changed;
  std::exception_ptr error;
  try {
    moved.reserve(moves.size());
    for (const Move& move : moves) {
      changed.insert(move.to.parent_path());
      moved.push_back(move_file(path_in(folder, move.file), move.to, move.replaces));
    }
    build_all(*this, format, is_cancelled);
    has_built = true;
  } catch (...) {
    error = std::current_exception();
    for (const Build& build : builds) ::unlink(path_in(folder, build.file).c_str());
  }
  // The next snapshot relies on these entries.
  for (const std::filesystem::path& each : changed) sync_folder(each);
  if (!moves.empty() || !builds.empty()) sync_folder(folder);
  if (error) std::rethrow_exception(error);
}

}  // namespace penstock::detail::rolling
