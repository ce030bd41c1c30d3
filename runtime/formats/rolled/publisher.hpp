// The slow work of rolled output, for its thread: writing complete files, renaming them, and deleting the spool.
#pragma once

#include <atomic>
#include <filesystem>
#include <memory>
#include <vector>

#include "penstock/detail/formats/rolled_format.hpp"
#include "runtime/formats/rolled/spool.hpp"
#include "runtime/state/lease.hpp"

namespace penstock::detail::rolling {

// One round of that slow work, with its results. A Dataset plans it on the loop, a thread runs it, and the Dataset then
// reads the results. It refers to no part, so the loop can take rows in the meantime. A Build writes a staged file from
// the spool, and a Move publishes one.
struct DiskWork {
  struct Build {
    Chunk last;
    WorkFile file;
  };
  struct Move {
    WorkFile file;
    std::filesystem::path to;
    bool replaces;
  };

  bool empty() const { return unused.empty() && moves.empty() && builds.empty(); }
  // Deletes, renames and builds the files, in this order. The results are valid even if it throws.
  void run(const RolledFormat& format, const std::atomic<bool>& is_cancelled);

  std::filesystem::path folder;
  std::vector<WorkFile> unused;
  std::vector<Move> moves;
  std::vector<Build> builds;
  bool may_start_threads = true;
  std::shared_ptr<Lease> lease;  // null unless the program can have a standby

  bool has_deleted = false;
  std::vector<Moved> moved;  // the results of the moves that were done
  bool has_built = false;
  bool has_synced = false;  // without it, no snapshot may rely on the moves and builds
};

}  // namespace penstock::detail::rolling
