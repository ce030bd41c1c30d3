// The ObjectStore for S3. listing.cpp and uploads.cpp define their functions, and store.cpp the others.
#pragma once

#include <atomic>

#include "runtime/files/object_store.hpp"

namespace penstock::detail::s3 {

inline constexpr const char* kMarkHeader = "x-amz-meta-penstock-mark";

// Translates each function into calls of S3's API.
class Store final : public ObjectStore {
 public:
  void list(const std::string& prefix, Depth depth, absl::FunctionRef<bool(ObjectInfo)> visit,
            const std::stop_token& stop) override;
  std::optional<ObjectInfo> head(const std::string& path, const std::stop_token& stop) override;
  bool read(const ObjectInfo& object, std::uint64_t offset, std::span<char> buffer,
            const std::stop_token& stop) override;
  void remove(const std::string& path, const std::stop_token& stop) override;

  void check_upload(const std::string& path, const std::stop_token& stop) override;
  ObjectUpload upload(const std::string& path, const DiskFile& content, const std::string& mark,
                      const std::stop_token& stop) override;
  bool is_open(const ObjectUpload& upload, const std::stop_token& stop) override;
  Completion complete(const ObjectUpload& upload, bool replaces, const std::stop_token& stop) override;
  void check_exclusion(const ObjectUpload& completed, const std::stop_token& stop) override;
  void abort(const ObjectUpload& upload, const std::stop_token& stop) override;

 private:
  void warn_of_overwriting(const std::string& cause);

  std::atomic<bool> has_checked_exclusion_{false};
  std::atomic<bool> has_warned_{false};
};

// Returns the size of all parts but the last. It grows for large files, because S3 allows only 10,000 parts.
std::uint64_t part_size_for(std::uint64_t file_size);

}  // namespace penstock::detail::s3
