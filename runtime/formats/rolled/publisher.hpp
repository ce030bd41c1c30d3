// The slow work on the disk for rolled output (penstock/formats/rolled.hpp), which runs on a thread so that it does not
// block the loop. Rows first wait in the *spool*, a log in the sink's hidden folder (spool.hpp). This code *builds* a
// complete file from them in that folder. It later *publishes* the file, by renaming it to its final path. And it
// deletes the files of the hidden folder that are no longer needed. uploads.hpp explains how objects differ.
#pragma once

#include <filesystem>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "penstock/detail/formats/rolled_format.hpp"
#include "runtime/files/object_store.hpp"
#include "runtime/formats/rolled/path_pattern.hpp"
#include "runtime/formats/rolled/spool.hpp"
#include "runtime/state/lease.hpp"

namespace penstock::detail::rolling {

// One round of that slow work, with its results. A Dataset plans it on the loop, the thread of the sink's CommitDriver
// runs it, and the Dataset then reads the results. It refers to no data of the Dataset, so the loop can take rows in
// the meantime.
struct DiskWork {
  // Writes `file` in the hidden folder, from the chain of chunks in the spool that ends at `last`.
  struct Build {
    Chunk last;
    WorkFile file;

    // The following members are only for an object. Its upload needs the final path, so run() also chooses its number.
    std::string name = {};
    std::uint64_t number = 0;       // before run(), the number of its earlier upload, or 0
    std::uint64_t last_number = 0;  // the sink has used the numbers of this name up to here
    std::uint64_t foreign = 0;      // the last number that run() has found taken, or 0
    std::shared_ptr<const ObjectUpload> upload = {};
    std::int64_t uploaded_at = 0;
  };
  // Publishes `file`, which an earlier round has built, as `to`. It overwrites an existing file only if `replaces` is
  // set.
  struct Move {
    WorkFile file;
    std::filesystem::path to;
    bool replaces;

    // The following members are only for an object, and are those of its Part.
    std::string name = {};
    std::shared_ptr<const ObjectUpload> upload = {};
    std::shared_ptr<const ObjectUpload> former = {};
    std::int64_t uploaded_at = 0;
    Chunk last = {};
  };
  // The facts about a sink whose files are objects.
  struct Objects {
    PathPattern pattern;
    std::string sink_id;  // begins the mark of each upload
    bool is_whole_file;
    bool may_replace;
  };

  bool empty() const { return unused.empty() && moves.empty() && builds.empty(); }
  // Deletes, renames and builds the files, in this order. The results are valid even if it throws.
  void run(const RolledFormat& format, const std::stop_token& stop);
  // Writes the file of one build from its rows in the spool.
  void write(const Build& build, DiskFile& file, const RolledFormat& format, const std::stop_token& stop) const;

  std::filesystem::path folder;  // the hidden folder
  std::vector<WorkFile> unused;  // the files to delete
  std::vector<Move> moves;
  std::vector<Build> builds;
  std::optional<Objects> objects;
  bool may_start_threads = true;
  // The right of this copy to publish, which run() confirms before each rename. Null unless a standby is possible.
  std::shared_ptr<Lease> lease;

  // run() sets the following results.
  bool has_deleted = false;
  std::vector<Moved> moved;  // the results of the moves that were done
  bool has_built = false;
  bool has_synced = false;  // the folders are synced; until then, no snapshot may rely on the moves and builds
};

}  // namespace penstock::detail::rolling
