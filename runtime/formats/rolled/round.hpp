// The slow work of rolled output (penstock/formats/rolled.hpp) runs on a thread, so that it does not block the loop. Rows
// first wait in the *spool*, a log in the sink's hidden folder (spool.hpp). A *round* of that work deletes the files of
// the hidden folder that are no longer needed, *publishes* complete files, and *builds* further ones from the spool.
//
// A file needs two rounds, because a round never publishes its own builds. With persist(), a snapshot that lists the file
// must become durable in between.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "penstock/detail/formats/rolled_format.hpp"
#include "runtime/formats/rolled/part.hpp"
#include "runtime/state/lease.hpp"

namespace penstock::detail::rolling {

// The plan of one round, with its results. A Dataset makes it on the loop, a Publisher runs it on the thread of the sink,
// and the Dataset then reads the results. It refers to no data of the Dataset, so the loop can take rows meanwhile.
struct Round {
  // Writes `file` in the hidden folder, from the chain of chunks in the spool that ends at `last`.
  struct Build {
    Chunk last;
    WorkFile file;
    std::string name = {};
    StagedUpload upload = {};
    // A publisher that needs the final path for a build chooses the part's number in the round.
    std::uint64_t number = 0;       // Before the round, this is the number of an earlier build, or 0.
    std::uint64_t last_number = 0;  // The sink has used the numbers of this name up to here.
    std::uint64_t foreign = 0;      // This is the last number that the round has found taken, or 0.
  };
  // Publishes `file`, which an earlier round has built, as `to`. It overwrites an existing file only if `replaces` is
  // set. The other members are those of its Part.
  struct Move {
    WorkFile file;
    std::filesystem::path to;
    bool replaces;
    std::string name = {};
    Chunk last = {};
    StagedUpload upload = {};
  };

  bool empty() const { return unused.empty() && moves.empty() && builds.empty(); }
  // Returns how many calls may wait together, if `wanted` would be best.
  std::size_t threads(std::size_t wanted) const { return may_start_threads ? wanted : 1; }
  void confirm_lease() const {
    if (lease) lease->confirm();
  }
  // Writes a file from the chain of chunks in the spool that ends at `last`.
  void write(Chunk last, DiskFile& file, const RolledFormat& format, const std::stop_token& stop) const;

  std::filesystem::path folder;  // the hidden folder
  std::string sink_id;
  std::vector<WorkFile> unused;  // the files to delete
  std::vector<Move> moves;
  std::vector<Build> builds;
  std::optional<PathPattern> pattern;  // for a publisher that chooses numbers in the round
  bool may_start_threads = true;
  // The right of this copy to publish, which must be confirmed before each move. Null unless a standby is possible.
  std::shared_ptr<Lease> lease;

  // The Publisher sets the following results.
  bool has_deleted = false;
  std::vector<Moved> moved;                         // the results of the moves that were done
  std::set<std::filesystem::path> changed_folders;  // the local folders that may have got a file
  bool has_built = false;
  bool has_synced = false;  // the folders are synced; until then, no snapshot may rely on the moves and builds
};

}  // namespace penstock::detail::rolling
