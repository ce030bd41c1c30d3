#include "client/own_program.hpp"

#include <fcntl.h>
#include <sys/auxv.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <set>
#include <utility>

#include "client/log.hpp"
#include "penstock/detail/tasks/libraries.hpp"
#include "penstock/detail/tasks/module.hpp"
#include "proto/appended_library.hpp"
#include "proto/limits.hpp"
#include "proto/sha256.hpp"
#include "runtime/tasks/extension.hpp"

extern "C" void penstock_begin_extension();

namespace penstock::client {
namespace {

// A library with a client can be its own worker, although it does not call init(): see worker/supervisor/preload.hpp. This
// reference makes the linker add the code for that.
[[gnu::used]] constexpr auto kWorkerOfExtension = &penstock_begin_extension;

// The default of the scheduler's --max-program-bytes.
constexpr std::uint64_t kMaxBytesWithLibraries = std::uint64_t{256} << 20;

// Reads `size` bytes.
absl::StatusOr<std::string> read_at(int fd, std::uint64_t offset, std::size_t size) {
  std::string bytes(size, '\0');
  std::size_t have = 0;
  while (have < size) {
    const ssize_t got = pread(fd, bytes.data() + have, size - have, static_cast<off_t>(offset + have));
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return absl::ErrnoToStatus(errno, "cannot read the file of this program");
    if (got == 0) return absl::DataLossError("the program's file became shorter during the upload");
    have += static_cast<std::size_t>(got);
  }
  return bytes;
}

}  // namespace

absl::StatusOr<std::unique_ptr<OwnProgram>> OwnProgram::open() {
  if (detail::is_in_extension()) {
    return absl::FailedPreconditionError(
        "cannot upload this program, because Penstock is in a shared library, and main() has not called "
        "penstock::init(). Turn ClientOptions::upload "
        "off, and start the workers with --app PROGRAM --load LIBRARY");
  }
  std::unique_ptr<OwnProgram> program(new OwnProgram);
  if (!program->add_file("/proc/self/exe")) {
    return absl::ErrnoToStatus(errno, "cannot upload this program: opening /proc/self/exe");
  }
  program->add_libraries();
  if (absl::Status status = program->look(); !status.ok()) return status;
  return program;
}

OwnProgram::~OwnProgram() { keep_files(0); }

bool OwnProgram::add_file(const std::string& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd >= 0) files_.push_back({fd, static_cast<std::uint64_t>(lseek(fd, 0, SEEK_END)), ""});
  return fd >= 0;
}

void OwnProgram::keep_files(std::size_t count) {
  for (; files_.size() > count; files_.pop_back()) close(files_.back().fd);
}

// Beyond the limits it adds none, because a library may look for another one in its own folder.
void OwnProgram::add_libraries() {
  // A program that is larger by itself needs a scheduler with a higher limit anyway.
  const std::uint64_t most = kMaxBytesWithLibraries + (size() > kMaxBytesWithLibraries ? size() : 0);
  std::set<std::string> names;
  for (const detail::Library& library : detail::own_libraries()) {
    // The dynamic linker does not search for a name with a slash.
    if (library.name.find('/') != std::string::npos || !names.insert(library.name).second) continue;
    if (!add_file(library.path)) {
      log().warn("an upload of this program will lack {}, because its file was replaced or is unreadable",
                 library.name);
      continue;
    }
    files_.back().label =
        proto_upload::label_of(library.name, files_.back().size, library.path.substr(0, library.path.rfind('/') + 1));
    if (names.size() > proto_upload::kMaxLibraries || size() > most) {
      log().warn(
          "an upload of this program will lack its own libraries, because with them it exceeds {} MiB or {} files. The "
          "workers need their own copies",
          most >> 20, proto_upload::kMaxLibraries);
      return keep_files(1);
    }
  }
}

std::uint64_t OwnProgram::size() const {
  std::uint64_t bytes = 0;
  for (const File& file : files_) bytes += file.size + file.label.size();
  return bytes;
}

absl::StatusOr<std::string> OwnProgram::piece_at(std::uint64_t offset) const {
  auto file = files_.begin();
  for (; offset >= file->size + file->label.size(); ++file) offset -= file->size + file->label.size();
  if (offset >= file->size) return file->label.substr(offset - file->size);
  return read_at(file->fd, offset, std::min<std::uint64_t>(file->size - offset, proto_limits::kProgramPieceBytes));
}

absl::Status OwnProgram::look() {
  // Uses the program's entry point, because this code may be in a shared library.
  const auto module = detail::module_of(reinterpret_cast<const void*>(getauxval(AT_ENTRY)));
  if (!module || module->build_id.empty()) {
    return absl::FailedPreconditionError(
        "cannot upload this program, because it has no build-id: link it with -Wl,--build-id");
  }
  offer_.set_size(size());
  proto_sha256::Sha256 sum;
  for (std::uint64_t offset = 0; offset < offer_.size();) {
    absl::StatusOr<std::string> bytes = piece_at(offset);
    if (!bytes.ok()) return bytes.status();
    sum.add(*bytes);
    offset += bytes->size();
  }
  offer_.set_sha256(sum.finish());
  offer_.set_build_id(module->build_id);
  offer_.set_name(module->name);
  return absl::OkStatus();
}

bool OwnProgram::send(const std::string& sha256) {
  if (sha256 != offer_.sha256()) return false;
  const detail::MutexLock lock(mutex_);
  sending_ = true;
  offset_ = 0;
  return true;
}

bool OwnProgram::fill(v1::ProgramPiece& piece) {
  const detail::MutexLock lock(mutex_);
  if (!sending_) return false;
  absl::StatusOr<std::string> bytes = piece_at(offset_);
  piece.set_sha256(offer_.sha256());
  piece.set_offset(offset_);
  if (bytes.ok()) {
    offset_ += bytes->size();
    piece.set_bytes(*std::move(bytes));
    sending_ = offset_ < offer_.size();
  } else {
    piece.set_failure(std::string(bytes.status().message()));
    sending_ = false;
  }
  return true;
}

}  // namespace penstock::client
