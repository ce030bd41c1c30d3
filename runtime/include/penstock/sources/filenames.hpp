// filenames(pattern): emits the path of each file that matches, including files that appear later.
//
//   out  a.csv,b.csv----c.csv----      c.csv was made later
//
// Each file is emitted once. Paths that are found together are sorted. A path is emitted when the file appears, which
// may be before the file is complete. To avoid this, write to a temporary name and rename the file when it is complete.
//
// A path is emitted again when a new file gets the name: after the old one was deleted or moved away, or by a rename
// that overwrites it. Writing to an existing file does not make it new. A file that is deleted before its turn is
// skipped. The source remembers only the files that exist.
//
// The source runs until stop() or close(). After a stop(), start() continues with the files that have appeared in the
// meantime. If you only need the files that exist now, use from_iterable() with a vector of paths.
//
// Parameters:
// - pattern: a folder, or a path with the wildcards * and ? in any part: "/data/*/in/*.csv". A folder that does not
//   exist yet counts as empty.
// - options.poll_interval: the time between two searches on file systems that do not report changes, such as network
//   file systems. A large folder whose time of change is the same is searched less often. Local file systems report
//   changes through inotify, and are searched only once. Default: 100 ms.
// - options.max_names: deprecated, and has no effect.
// - options.loop: the loop that the source runs on. Default: the loop of the graph.
//
// Errors: throws Error if the pattern is empty or contains **, if poll_interval is not positive, or if max_names is 0.
// If a folder cannot be read, the source logs a warning and tries again.
//
// Thread safety: filenames() may be called from any thread. The source blocks its loop while it reads a folder.
//
// Example:
//
//   auto files = penstock::filenames("/data/in/*.csv");
//   files.map(load).sink(store);
//   files.start();
#pragma once

#include <cstddef>
#include <string>

#include "penstock/source.hpp"

namespace penstock {

// Options of filenames().
struct FilenamesOptions {
  // The time between two searches on file systems that do not report changes. Must be positive. Default: 100 ms.
  Interval poll_interval = std::chrono::milliseconds{100};
  // The loop that the source runs on. Default: the loop of the graph.
  LoopRef loop = {};
  // Deprecated, and has no effect: the source remembers exactly the files that exist. At least 1. Default: 1,000,000.
  Size max_names = 1'000'000;
};

// Returns a source that emits the path of each file that matches, including files that appear later.
Source<std::string> filenames(const std::string& pattern, FilenamesOptions options = {});

}  // namespace penstock
