// A source that watches a folder sees a new file as soon as it is created, when it may be only half written. This class
// holds such files back until they are complete. The sources of folders and filenames() use it. The *version* of a file
// is its FileStamp, which changes when the file is written.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "absl/functional/function_ref.h"
#include "runtime/files/change_watch.hpp"
#include "runtime/files/file_pattern.hpp"
#include "runtime/files/followed_file.hpp"

namespace penstock::detail {

// The new files of a source that wait to be complete, which is called settling. A file is complete when no process has
// it open for writing, and it has not changed for the settle time. Names are relative to the folder of the pattern. Not
// thread-safe.
class SettlingFiles {
 public:
  // A file that looks unfinished must stay unchanged for this many settle times. Files are passed on in the order of
  // their names, so an incomplete file holds later names back, but at most for the same time.
  static constexpr int kPatience = 5;
  // A file has *stalled* if it is unchanged for this long, but still open for writing. That causes a warning.
  static constexpr Duration kStallWarning = std::chrono::minutes{1};

  struct Rules {
    const char* kind;  // the kind of the source, for warnings
    Duration settle_time;
    // Judges by the content, for example whether the file ends within a line.
    std::function<bool(const std::shared_ptr<FollowedFile>&)> looks_unfinished;
  };

  // The pattern and the loop must outlive the object.
  SettlingFiles(Rules rules, const FilePattern& pattern, const Loop& loop);

  // Says whether all folders are on local file systems. Only then does it trust the times of files, and the kernel's
  // answer whether a file has a writer.
  void set_is_local(bool is_local) { is_local_ = is_local; }

  // Adds the file, or notes its present version. `now` is the time of the look that has found it.
  void note(const std::string& name, const FileStamp& version, TimePoint now);
  // Adds a file that seemed complete, but has just changed.
  void put_back(const std::string& name, const FileStamp& version, TimePoint now);
  void erase(const std::string& name) { files_.erase(name); }
  // Forgets all files in the folder and below it.
  void erase_folder(const std::string& folder);

  // Passes the complete files to `take` in the order of their names, and forgets them. It stops when `take` returns
  // false. A file that is gone, or is no regular file, counts as complete and has an empty version.
  void promote(TimePoint now, absl::FunctionRef<bool(const std::string& name, const FileStamp& version)> take);
  // Returns the time at which the oldest file was found that still holds others back, because it will probably be
  // complete soon. Returns TimePoint::max() if there is none. promote() sets it.
  TimePoint held_from() const { return held_from_; }

  // Returns the first name in sorted order. There must be a file.
  const std::string& first_name() const { return files_.begin()->first; }
  bool contains(const std::string& name) const { return files_.contains(name); }
  bool has_stalled(const std::string& name) const { return files_.at(name).has_warned; }
  std::size_t size() const { return files_.size(); }
  void for_each(absl::FunctionRef<void(const std::string& name)> visit) const;

  // Linux tells only the owner of a file whether it has a writer. For other files, the following functions learn that
  // from the changes of their folder.
  void note_change(const std::string& name, FolderChange::Kind kind);
  void forget_writers() { unclosed_.clear(); }
  void forget_writers(absl::FunctionRef<bool(const std::string& name)> is_gone) { std::erase_if(unclosed_, is_gone); }
  bool is_written(const std::string& name, const FollowedFile& file) const;

 private:
  struct File {
    FileStamp version;
    // These are the times when the file was found, and when it has last changed.
    TimePoint seen;
    TimePoint changed;
    bool has_warned = false;
    bool looks_unfinished = false;
  };

  void set_version(File& file, const FileStamp& version) const;
  bool is_complete(const std::string& name, File& file, TimePoint now) const;

  const Rules rules_;
  const FilePattern& pattern_;
  const Loop& loop_;
  bool is_local_ = true;
  std::map<std::string, File> files_;
  std::set<std::string> unclosed_;  // files that were written, as the watch has seen
  TimePoint held_from_ = TimePoint::max();
};

}  // namespace penstock::detail
