// Finds the files that match a pattern such as "in/**/*.csv", and notices when files come, change or go. The sources
// that read folders and filenames() share this code. It relies on the kernel's reports of changes (a ChangeWatch) where
// it can. It polls the other folders, such as those on a network file system.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <system_error>
#include <vector>

#include "runtime/files/change_watch.hpp"
#include "runtime/files/file_identity.hpp"
#include "runtime/files/file_pattern.hpp"

namespace penstock::detail {

// Walks the folders in which files of a FilePattern may match, and passes their entries and changes to a Listener. The
// name of a folder is relative to the folder of the pattern, and is empty or ends with a slash. The `states` of a
// folder say which parts of the pattern its entries may match. Not thread-safe.
class FileLister {
 public:
  // A polled folder is read when its time of change differs. File systems may update that time late or never, so it is
  // also read regularly: less often the more entries it has.
  static constexpr std::size_t kEntriesPerPoll = 500;

  // The entries of one folder, sorted by whether the pattern matches them.
  struct Listing {
    std::string folder;
    FilePattern::States states = 0;
    std::set<std::string> files = {};    // the files that match, which may also be pipes or broken links
    std::set<std::string> folders = {};  // the subfolders in which files may match
    std::vector<std::string> other_files = {};
    std::vector<std::string> other_folders = {};
    std::error_code error = {};  // if it is set, the listing may be incomplete

    std::size_t size() const { return files.size() + folders.size() + other_files.size() + other_folders.size(); }
    bool is_missing() const {
      return error == std::errc::no_such_file_or_directory || error == std::errc::not_a_directory;
    }
  };
  // Lists one folder, without its subfolders' entries.
  static Listing read(const FilePattern& pattern, const std::string& folder, FilePattern::States states);

  // Receives the results of a FileLister during its calls. note_gone() names a folder that the lister has forgotten.
  class Listener {
   public:
    virtual ~Listener() = default;
    virtual void note_listing(const Listing& listing) = 0;
    // A change only says which name to look at, because the file may have changed again since.
    virtual void note_change(const std::string& folder, const std::string& name, FolderChange::Kind kind) = 0;
    virtual void note_gone(const std::string& /*folder*/) {}
  };

  // The pattern, the watch and the listener must outlive the lister. `watch` may be null. With `with_writes`, the
  // listener also learns of writes to files.
  FileLister(const FilePattern& pattern, ChangeWatch* watch, Listener& listener, bool with_writes);

  // Passes a change of a file to the listener. Returns true if folders have changed instead, which poll() or list()
  // must then read.
  bool apply(const FolderChange& change);
  // Reads the folders that are new, and those that may have changed without a report.
  void poll();
  // Reads all folders.
  void list() { visit("", true); }
  // Forgets all folders. Call it before the pattern changes.
  void reset();

  // Whether the file system of the folder reports all changes.
  bool is_local(const std::string& folder) const { return folders_.at(folder).is_local; }
  bool is_watched(const std::string& folder) const { return folders_.at(folder).watch != ChangeWatch::kNoWatch; }
  // Whether the path of the file with this name and stamp has a symbolic link below the folder of the pattern.
  bool has_link(const std::string& name, const FileStamp& file) const;

 private:
  struct Folder {
    FilePattern::States states = 0;
    int watch = ChangeWatch::kNoWatch;
    bool is_local = false;
    bool may_be_swapped = true;  // it may be replaced without a change in a watched folder, as a link may
    bool has_link = false;
    // The folder's time of change when it was last read.
    std::uint64_t changed = 0;
    // The number of polls until a polled folder is read even without a change. At 0, the next visit reads the folder.
    std::size_t polls_left = 0;
    std::set<std::string> subfolders = {};
    std::set<std::string> reported = {};  // subfolders that have come or left since the last visit
  };

  void distrust(const std::string& name, Folder& folder);
  void visit(const std::string& name, bool reads_all);
  void scan(const std::string& name, Folder& folder);
  bool update_subfolder(const std::string& parent, const std::string& entry);
  void forget(const std::string& name);

  const FilePattern& pattern_;
  ChangeWatch* const watch_;
  Listener& listener_;
  const bool with_writes_;
  std::map<std::string, Folder> folders_;
  // The folders that the next poll() visits.
  std::set<std::string> polled_;
};

}  // namespace penstock::detail
