// Puts buffers between SQLite and its default VFS, for a database and its write-ahead log.
#include "runtime/persist/buffered_vfs.hpp"

#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <new>
#include <utility>

namespace penstock::detail {
namespace {

// An open file with one buffer, which has either bytes that wait to be written, or bytes that were read ahead. SQLite
// allocates the object, with room for the file of the default VFS after it. The functions return SQLite's result codes.
class BufferedSqliteFile : public sqlite3_file {
 public:
  // The default VFS transfers less than 128 KiB in one call.
  static constexpr int kBufferBytes = 127 << 10;
  using Buffer = std::array<char, kBufferBytes>;

  explicit BufferedSqliteFile(std::unique_ptr<Buffer> buffer) : sqlite3_file{}, buffer_(std::move(buffer)) {}

  static BufferedSqliteFile& of(sqlite3_file* file) { return *static_cast<BufferedSqliteFile*>(file); }
  sqlite3_file* inner() { return reinterpret_cast<sqlite3_file*>(this + 1); }

  // Empties the buffer. After an error its bytes are lost, so SQLite must get the result and give up its transaction.
  int flush() {
    readable_ = 0;
    if (unwritten_ == 0) return SQLITE_OK;
    return inner()->pMethods->xWrite(inner(), buffer_->data(), std::exchange(unwritten_, 0), start_);
  }

  int write(const char* bytes, int size, sqlite3_int64 offset) {
    // Linux caches a file in larger units, which is cheaper, if each write fills an aligned block.
    constexpr int kBlockBytes = 64 << 10;
    // SQLite may read and write each frame of the log in turn. Reading ahead would be in vain then.
    end_of_read_ = INT64_MAX;
    while (size > 0) {
      const auto in_block = static_cast<int>(offset % kBlockBytes);
      if (unwritten_ == 0 || in_block == 0 || offset != start_ + unwritten_) {
        if (const int result = flush(); result != SQLITE_OK) return result;
        start_ = offset;
      }
      const int part = std::min(size, kBlockBytes - in_block);
      std::copy_n(bytes, part, buffer_->data() + unwritten_);
      unwritten_ += part;
      bytes += part;
      offset += part;
      size -= part;
    }
    // Without this property, SQLite pads a commit after its sync, so nothing would report the errors of those bytes.
    const bool may_wait = (inner()->pMethods->xDeviceCharacteristics(inner()) & SQLITE_IOCAP_POWERSAFE_OVERWRITE) != 0;
    return may_wait ? SQLITE_OK : flush();
  }

  int read(char* bytes, int size, sqlite3_int64 offset) {
    // In the log, a header of this size lies between two pages.
    constexpr int kFrameHeaderBytes = 24;
    const sqlite3_int64 gap = offset - std::exchange(end_of_read_, offset + size);
    if (offset < start_ || offset + size > start_ + readable_) {
      if (const int result = flush(); result != SQLITE_OK) return result;
      // Reading ahead fails near the end of the file. Only the requested bytes may decide the result.
      const int ahead = kBufferBytes - kBufferBytes % (size + kFrameHeaderBytes);
      if (gap < 0 || gap > kFrameHeaderBytes || ahead < size ||
          inner()->pMethods->xRead(inner(), buffer_->data(), ahead, offset) != SQLITE_OK)
        return inner()->pMethods->xRead(inner(), bytes, size, offset);
      start_ = offset;
      readable_ = ahead;
    }
    std::copy_n(buffer_->data() + (offset - start_), size, bytes);
    return SQLITE_OK;
  }

 private:
  std::unique_ptr<Buffer> buffer_;
  sqlite3_int64 start_ = 0;  // The buffer begins at this offset of the file.
  // At least one of these two sizes is 0.
  int unwritten_ = 0;
  int readable_ = 0;
  sqlite3_int64 end_of_read_ = 0;
};

template <auto kMethod, class... Arguments>
int call_inner_file(sqlite3_file* file, Arguments... arguments) {
  sqlite3_file* const inner = BufferedSqliteFile::of(file).inner();
  return (inner->pMethods->*kMethod)(inner, arguments...);
}

template <auto kMethod, class... Arguments>
int call_after_flush(sqlite3_file* file, Arguments... arguments) {
  const int result = BufferedSqliteFile::of(file).flush();
  return result != SQLITE_OK ? result : call_inner_file<kMethod>(file, arguments...);
}

int read_buffered(sqlite3_file* file, void* bytes, int size, sqlite3_int64 offset) {
  return BufferedSqliteFile::of(file).read(static_cast<char*>(bytes), size, offset);
}

int write_buffered(sqlite3_file* file, const void* bytes, int size, sqlite3_int64 offset) {
  return BufferedSqliteFile::of(file).write(static_cast<const char*>(bytes), size, offset);
}

// SQLite ignores the results of most operations, so these must not flush. It does check SQLITE_FCNTL_SYNC, which it
// also sends in place of a sync, as VACUUM INTO may do.
int control_buffered(sqlite3_file* file, int operation, void* argument) {
  constexpr auto kControl = &sqlite3_io_methods::xFileControl;
  return operation == SQLITE_FCNTL_SYNC ? call_after_flush<kControl>(file, operation, argument)
                                        : call_inner_file<kControl>(file, operation, argument);
}

// SQLite's locks would conflict with the lock that the caller has on the whole file.
int flush_instead_of_locking(sqlite3_file* file, int /*level*/) { return BufferedSqliteFile::of(file).flush(); }

int find_no_other_writer(sqlite3_file* /*file*/, int* is_reserved) {
  *is_reserved = 0;
  return SQLITE_OK;
}

int close_buffered(sqlite3_file* file) {
  const int flushed = BufferedSqliteFile::of(file).flush();
  const int closed = call_inner_file<&sqlite3_io_methods::xClose>(file);
  std::destroy_at(&BufferedSqliteFile::of(file));
  return flushed != SQLITE_OK ? flushed : closed;
}

constexpr sqlite3_io_methods kBufferedMethods{
    .iVersion = 1,
    .xClose = close_buffered,
    .xRead = read_buffered,
    .xWrite = write_buffered,
    .xTruncate = call_after_flush<&sqlite3_io_methods::xTruncate>,
    .xSync = call_after_flush<&sqlite3_io_methods::xSync>,
    .xFileSize = call_after_flush<&sqlite3_io_methods::xFileSize>,
    .xLock = flush_instead_of_locking,
    .xUnlock = flush_instead_of_locking,
    .xCheckReservedLock = find_no_other_writer,
    .xFileControl = control_buffered,
    .xSectorSize = call_inner_file<&sqlite3_io_methods::xSectorSize>,
    .xDeviceCharacteristics = call_inner_file<&sqlite3_io_methods::xDeviceCharacteristics>,
};

// Returns the default VFS of the first call. Throws std::bad_alloc if SQLite cannot start.
sqlite3_vfs& unbuffered_vfs() {
  static sqlite3_vfs* const first = [] {
    sqlite3_vfs* const found = sqlite3_vfs_find(nullptr);
    if (found == nullptr) throw std::bad_alloc();
    return found;
  }();
  return *first;
}

int open_buffered(sqlite3_vfs* /*vfs*/, const char* name, sqlite3_file* file, int flags, int* actual_flags) {
  sqlite3_vfs& vfs = unbuffered_vfs();
  if ((flags & (SQLITE_OPEN_MAIN_DB | SQLITE_OPEN_WAL)) == 0) return vfs.xOpen(&vfs, name, file, flags, actual_flags);
  std::unique_ptr<BufferedSqliteFile::Buffer> buffer(new (std::nothrow) BufferedSqliteFile::Buffer);
  file->pMethods = nullptr;
  if (!buffer) return SQLITE_NOMEM;
  auto* const inner = reinterpret_cast<sqlite3_file*>(reinterpret_cast<char*>(file) + sizeof(BufferedSqliteFile));
  const int result = vfs.xOpen(&vfs, name, inner, flags, actual_flags);
  // SQLite closes each file that has methods, even if opening it has failed.
  if (inner->pMethods != nullptr) (new (file) BufferedSqliteFile(std::move(buffer)))->pMethods = &kBufferedMethods;
  return result;
}

}  // namespace

const char* buffered_vfs() {
  static const char* const name = [] {
    static sqlite3_vfs vfs = unbuffered_vfs();
    // A process may have several copies of Penstock, but it has one list of these names.
    static std::array<char, 40> own_name{};
    std::snprintf(own_name.data(), own_name.size(), "penstock-buffered-%p", static_cast<void*>(&vfs));
    vfs.zName = own_name.data();
    vfs.szOsFile += static_cast<int>(sizeof(BufferedSqliteFile));
    vfs.xOpen = open_buffered;
    sqlite3_vfs_register(&vfs, 0);
    return vfs.zName;
  }();
  return name;
}

}  // namespace penstock::detail
