// The interface through which sources and sinks reach *objects*: files in a storage such as S3, whose paths look like
// "s3://bucket/key". The library penstock::s3 implements it, so that the runtime needs no network code.
//
// An object never changes in place, and cannot be renamed. Its *ETag* is a text that differs for each content.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "runtime/files/disk_file.hpp"

namespace penstock::detail {

inline constexpr std::string_view kObjectScheme = "s3://";
inline bool is_object_path(std::string_view path) { return path.starts_with(kObjectScheme); }

// The metadata of one version of an object.
struct ObjectInfo {
  std::string path;  // The key in the path is literal, without percent codes.
  std::uint64_t size = 0;
  std::string etag = {};      // It has no quotes.
  std::int64_t modified = 0;  // This counts whole seconds since 1970.
  std::string mark = {};      // This is the mark that was passed to upload(). Only head() sets it.
};

// A multipart upload whose bytes have all arrived. Readers see no object until it is completed, which works only once.
struct ObjectUpload {
  std::string path;
  std::string id;
  std::string mark;
  std::vector<std::string> etags;  // Each part has one entry.
};

// All functions block, and are thread-safe. They retry failures that may pass, and throw Unavailable if these last, or
// as soon as `stop` is requested. If waiting cannot help, as with a wrong key or a missing bucket, they throw a plain
// Error. Each message names the path and the cause, and contains no secret.
class ObjectStore {
 public:
  virtual ~ObjectStore() = default;

  // Visits the objects whose paths begin with `prefix`, in any order, until `visit` returns false. With kOneLevel, all
  // objects with a further slash after the prefix are represented by their folder, whose path ends with that slash.
  enum class Depth : std::uint8_t { kOneLevel, kAll };
  virtual void list(const std::string& prefix, Depth depth, absl::FunctionRef<bool(ObjectInfo)> visit,
                    const std::stop_token& stop) = 0;
  // Returns nothing if there is no such object. It may also do so if the whole bucket is missing.
  virtual std::optional<ObjectInfo> head(const std::string& path, const std::stop_token& stop) = 0;
  // Fills the buffer with a range of the object, which must lie within its size and must not be empty. Returns false if
  // the object is gone or has another ETag. Throws Error unless the server sends the bytes as they are stored.
  virtual bool read(const ObjectInfo& object, std::uint64_t offset, std::span<char> buffer,
                    const std::stop_token& stop) = 0;
  // Does nothing if there is no such object.
  virtual void remove(const std::string& path, const std::stop_token& stop) = 0;

  // Throws unless this process may begin, examine and abort an upload to the path. It leaves nothing behind.
  virtual void check_upload(const std::string& path, const std::stop_token& stop) = 0;
  // Uploads the file, which may be empty. `mark` consists of letters, digits and hyphens. It also throws DiskError.
  virtual ObjectUpload upload(const std::string& path, const DiskFile& content, const std::string& mark,
                              const std::stop_token& stop) = 0;
  // Returns whether the upload is neither completed nor aborted.
  virtual bool is_open(const ObjectUpload& upload, const std::stop_token& stop) = 0;
  // Makes the object appear. It overwrites an existing one only with `replaces`. The last three results may also be
  // the answer to a retry whose first attempt has succeeded. kNoUpload is always the answer to a retry. kLost means
  // that the server lacks a part, or that the upload was not open at the first attempt.
  enum class Completion : std::uint8_t { kDone, kNameIsTaken, kNoUpload, kLost };
  virtual Completion complete(const ObjectUpload& upload, bool replaces, const std::stop_token& stop) = 0;
  // Logs a warning unless the server keeps complete() from overwriting an object that has just appeared. Call it after
  // this upload was completed. Only the first call of a process makes requests. It throws no Error.
  virtual void check_exclusion(const ObjectUpload& completed, const std::stop_token& stop) = 0;
  // Does nothing unless the upload is open.
  virtual void abort(const ObjectUpload& upload, const std::stop_token& stop) = 0;
};

// Returns the store of this process, which is never destroyed. The address of this function is null unless the program
// links penstock::s3.
extern "C" [[gnu::weak]] ObjectStore* penstock_object_store();

// Throws Error if the path of an object is mistyped, or the program lacks penstock::s3. It accepts each local path. The
// message begins with `subject`.
void check_object_path(const std::string& subject, const std::string& path);
// Throws Error if the path is that of an object. `advice` ends the message.
void refuse_object_path(const std::string& subject, const std::string& path, const char* advice);
// Throws Error if the program lacks penstock::s3.
ObjectStore& object_store();

}  // namespace penstock::detail
