// Does the slow work on the disk for a sink that writes many files: it builds complete files in the hidden folder,
// renames them to their final paths, and makes both durable.
//
// A file needs two rounds, each of which is a DiskWork. One round builds it, and a later round renames it, so a round
// never renames its own builds. With persist(), a snapshot that lists the file must become durable in between.
//
// The sink (output.cpp) calls run() on the thread of its CommitDriver, while its loop continues to take rows. Only when
// a sink without persist() is destroyed do its last rounds run on the thread that destroys it.
#include "runtime/formats/rolled/publisher.hpp"

#include <unistd.h>

#include <exception>
#include <future>
#include <list>
#include <set>
#include <string>

#include "penstock/error.hpp"
#include "runtime/formats/rolled/uploads.hpp"

namespace penstock::detail::rolling {
namespace {

// The output of a FileEncoder. It joins small writes. add() stores an error instead of throwing it, because an
// exception must not pass through the encoder's library. check() throws it later.
class EncodedBytes {
 public:
  explicit EncodedBytes(DiskFile& file) : file_(file) {}

  void add(std::string_view bytes) noexcept {
    constexpr std::size_t kBufferBytes = std::size_t{128} << 10;
    try {
      if (buffer_.size() + bytes.size() < kBufferBytes) return static_cast<void>(buffer_ += bytes);
      flush();
      append(bytes);
    } catch (...) {
      error_ = std::current_exception();
    }
  }
  void check() const {
    if (error_) std::rethrow_exception(error_);
  }
  void flush() {
    check();
    append(buffer_);
    buffer_.clear();
  }

 private:
  void append(std::string_view bytes) {
    file_.write_at(size_, bytes);
    size_ += bytes.size();
  }

  DiskFile& file_;
  std::uint64_t size_ = 0;
  std::string buffer_;
  std::exception_ptr error_;
};

// Syncs all files or folders on several threads. Calls of fsync() that wait at the same time share one flush of the
// disk.
template <class All, class Sync>
void sync_together(const DiskWork& work, const All& all, Sync sync) {
  constexpr std::size_t kMostThreads = 16;
  // With both flags, std::async() runs the call in get() if it cannot start a thread.
  const auto how =
      work.may_start_threads && all.size() > 1 ? std::launch::async | std::launch::deferred : std::launch::deferred;
  for (auto next = all.begin(); next != all.end();) {
    std::vector<std::future<void>> calls;
    for (; next != all.end() && calls.size() < kMostThreads; ++next)
      calls.push_back(std::async(how, sync, std::cref(*next)));
    for (std::future<void>& call : calls) call.get();
  }
}

// Creates and syncs the folders of all moves together. move_file() would do that one by one. Errors of the creation are
// left to move_file().
void prepare_folders(const DiskWork& work) {
  std::set<std::filesystem::path> parents;
  const std::size_t root = work.folder.parent_path().native().size();
  for (const DiskWork::Move& move : work.moves) {
    std::filesystem::path folder = move.to.parent_path();
    std::error_code ignored;
    // A missing file is usually published already, so its folder is not created again.
    if (is_taken(path_in(work.folder, move.file))) create_directories(folder, ignored);
    while (folder.native().size() > root) parents.insert(folder = folder.parent_path());
  }
  sync_together(work, parents, &sync_folder);
}

// The files stay open, so that they can be synced together.
void build_all(const DiskWork& work, const RolledFormat& format, const std::stop_token& stop) {
  std::list<DiskFile> files;
  for (const DiskWork::Build& build : work.builds)
    work.write(build, files.emplace_back(path_in(work.folder, build.file), kCreating), format, stop);
  sync_together(work, files, &DiskFile::sync);
}

// Renames the files, and adds the folders that get one to `changed`.
void move_all(DiskWork& work, std::set<std::filesystem::path>& changed) {
  work.moved.reserve(work.moves.size());
  prepare_folders(work);
  for (const DiskWork::Move& move : work.moves) {
    if (work.lease) work.lease->confirm();
    changed.insert(move.to.parent_path());
    work.moved.push_back(move_file(path_in(work.folder, move.file), move.to, move.replaces));
  }
}

}  // namespace

void DiskWork::write(const Build& build, DiskFile& file, const RolledFormat& format,
                     const std::stop_token& stop) const {
  EncodedBytes out(file);
  const auto encoder = format.open([&out](std::string_view bytes) { out.add(bytes); });
  read_chunks(folder, build.last, [&](const Rows& rows) {
    if (stop.stop_requested()) throw Unavailable("the sink was destroyed");
    rows.are_packed ? encoder->add_packed(rows.bytes) : encoder->add(rows.bytes, rows.count);
    out.check();
  });
  encoder->finish();
  out.flush();
}

void DiskWork::run(const RolledFormat& format, const std::stop_token& stop) {
  if (lease) lease->confirm();
  for (const WorkFile file : unused) ::unlink(path_in(folder, file).c_str());
  has_deleted = true;
  std::set<std::filesystem::path> changed;
  std::exception_ptr error;
  try {
    objects ? complete_moves(*this, format, stop) : move_all(*this, changed);
    objects ? upload_builds(*this, format, stop) : build_all(*this, format, stop);
    if (!builds.empty()) sync_folder(folder);
    has_built = true;
  } catch (...) {
    error = std::current_exception();
    for (const Build& build : builds) ::unlink(path_in(folder, build.file).c_str());
  }
  // The renames must be durable even after an error, because the next snapshot relies on them.
  sync_together(*this, changed, &sync_folder);
  if (!moves.empty()) sync_folder(folder);
  has_synced = true;
  if (error) std::rethrow_exception(error);
}

}  // namespace penstock::detail::rolling
