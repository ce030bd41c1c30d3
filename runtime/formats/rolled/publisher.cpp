// Runs the steps that the rounds of all publishers have in common.
//
// The sink (output.cpp) calls run() on the thread of its CommitDriver, while its loop continues to take rows. Only when
// a sink without persist() is destroyed do its last rounds run on the thread that destroys it.
#include "runtime/formats/rolled/publisher.hpp"

#include <unistd.h>

#include <exception>

#include "runtime/files/truncation.hpp"
#include "runtime/formats/rolled/disk_publisher.hpp"
#include "runtime/formats/rolled/object_publisher.hpp"

namespace penstock::detail::rolling {

std::unique_ptr<Publisher> make_publisher(const Publisher::Context& context) {
  if (is_object_path(context.target.pattern)) return std::make_unique<ObjectPublisher>(context);
  return std::make_unique<DiskPublisher>(context);
}

std::filesystem::path incomplete_path_of(const PathPattern& pattern) { return pattern.example() += kIncompleteEnding; }

void Publisher::run(Round& round, const std::stop_token& stop) const {
  round.confirm_lease();
  for (const WorkFile file : round.unused) ::unlink(path_in(round.folder, file).c_str());
  round.has_deleted = true;
  std::exception_ptr error;
  try {
    publish(round, stop);
    build(round, stop);
    if (!round.builds.empty()) sync_folder(round.folder);
    round.has_built = true;
  } catch (...) {
    error = std::current_exception();
    for (const Round::Build& each : round.builds) ::unlink(path_in(round.folder, each.file).c_str());
  }
  // The moves must be durable even after an error, because the next snapshot relies on them.
  sync_folders(round.changed_folders, round.threads(kMostSyncsAtOnce));
  if (!round.moves.empty()) sync_folder(round.folder);
  round.has_synced = true;
  if (error) std::rethrow_exception(error);
}

}  // namespace penstock::detail::rolling
