// The FilePositions of objects. They have no links and cannot be renamed, so a listing shows all that has happened to
// them. The inode in the stamp of an object stands for its whole path and its ETag.
#pragma once

#include <cstdint>
#include <string>
#include <unordered_map>
#include <vector>

#include "runtime/files/object_store.hpp"
#include "runtime/sources/folder/file_positions.hpp"
#include "runtime/sources/folder/rewritten_objects.hpp"

namespace penstock::detail {

// The paths of objects in former folders, by the checksums of their ETags.
using FormerObjects = std::unordered_map<std::uint64_t, std::string>;

// Recognises objects by their ETags, and makes no request. Not thread-safe.
class ObjectPositions final : public FilePositions {
 public:
  ObjectPositions(const FileSetup& setup, const FilePattern& pattern) : FilePositions(setup, pattern) {}

  // Returns the known objects that a listing of the present folder cannot show.
  FormerObjects former_objects() const;
  // Says before follow_folder() whether some of these still exist.
  void note_former_objects(bool exist) { has_former_objects_ = exist; }
  // Warns of an object that has the content of one that no longer exists.
  void warn_of_moved_object(const std::string& name, const std::string& former) const;
  // Compares the known objects with a complete listing, and forgets those that are gone. It adds their names to `seen`.
  void follow(SeenFiles& seen);

 private:
  std::uint64_t id_of_folder(const std::string& path) const override;
  Folder present_folder() const override;
  bool is_in_storage(const std::string& path) const override { return is_object_path(path); }
  bool is_former_folder(const std::string& path) const override { return id_of_folder(path) == folder_.id; }
  std::string unknown_folder() const override;
  bool has_known_files(const std::string& /*former*/) const override { return has_former_objects_; }
  bool is_same_place_elsewhere(const std::string& former) const override;
  bool has_content_of(const File& known, const FileStamp& now) const override {
    return known.sample == checksum_of_etag(now);
  }
  bool may_exist(const std::string& /*path*/, Stage stage) const override { return stage != Stage::kGone; }
  void note_finished(const File& file, MergedFiles::HasLeft has_left) override;
  void clear_index() override;
  void add_to_index(const File& file) override;

  void warn_of_moved_objects(const SeenFiles& seen) const;
  void follow_returned_object(const std::string& name, const FileStamp& version);

  RewrittenObjects rewritten_;
  bool has_former_objects_ = false;
};

}  // namespace penstock::detail
