// The slow work on the disk for rolled output (penstock/formats/rolled.hpp), which runs on a thread so that it does not
// block the loop. Rows first wait in the *spool*, a log in the sink's hidden folder (spool.hpp). This code *builds* a
// complete file from them in that folder. It later *publishes* the file, by renaming it to its final path. And it
// deletes the files of the hidden folder that are no longer needed.
#pragma once

#include <atomic>
#include <filesystem>
#include <memory>
#include <vector>

#include "penstock/detail/formats/rolled_format.hpp"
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
  };
  // Publishes `file`, which an earlier round has built, as `to`. It overwrites an existing file only if `replaces` is
  // set.
  struct Move {
    WorkFile file;
    std::filesystem::path to;
    bool replaces;
  };

  bool empty() const { return unused.empty() && moves.empty() && builds.empty(); }
  // Deletes, renames and builds the files, in this order. The results are valid even if it throws.
  void run(const RolledFormat& format, const std::atomic<bool>& is_cancelled);

  std::filesystem::path folder;  // the hidden folder
  std::vector<WorkFile> unused;  // the files to delete
  std::vector<Move> moves;
  std::vector<Build> builds;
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
