// Rolled output (penstock/formats/rolled.hpp) divides the rows of a sink among many files. A Part is the state of one
// such file, from its first row until it is *published*, which means renamed to its final path. Until then, its rows
// wait in the *spool* (spool.hpp), a log in the sink's hidden folder that consists of files called *segments*.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "penstock/detail/state/saved_table.hpp"
#include "penstock/token.hpp"
#include "runtime/files/object_store.hpp"
#include "runtime/formats/rolled/path_pattern.hpp"
#include "runtime/formats/rolled/spool.hpp"

namespace penstock::detail::rolling {

// The upload with which a part is staged as an object (object_publisher.hpp). It stays empty for a local file.
struct StagedUpload {
  std::shared_ptr<const ObjectUpload> current;
  // If the object had to be built again, this is its earlier upload, which may still be open.
  std::shared_ptr<const ObjectUpload> former;
  std::int64_t began_at = 0;  // in seconds since 1970
  // These two members count the failed attempts to publish the part, and are not saved.
  int losses = 0;
  int taken_names = 0;
};

// A part is open while it takes rows, then closed, and staged when the hidden folder has its complete file. Its rows
// are a chain of chunks in the spool, which ends at `last`. A Dataset owns all parts, and uses them on the node's loop.
struct Part {
  std::uint64_t id = 0;  // later parts have larger ids
  std::string name;      // its path below the root, with a zero byte in the place of `number`
  std::string keys;      // the keys of its rows, as in RowLabel::keys
  Period period;         // the span of time of its rows
  std::uint64_t rows = 0;
  std::uint64_t bytes = 0;
  WorkFile first_segment = 0;  // the segment with its first chunk, or 0 if it has none yet
  Chunk last;
  bool is_closed = false;
  WorkFile staged = 0;       // its complete file in the hidden folder, or 0
  std::uint64_t number = 0;  // the number in its path, once it is staged
  StagedUpload upload;

  // The following members are not saved.
  std::vector<Rows> buffers;  // rows that are not in the spool yet; each buffer becomes a chunk
  std::vector<Token> tokens;  // only without persist()
  TimePoint opened;
  std::uint64_t bytes_before = 0;               // the bytes that the whole sink had got when the part was opened
  std::uint64_t save = 0;                       // the snapshot that must be durable before the part is published
  bool is_renamed = false;                      // the file is renamed, but its folders are not synced yet
  std::optional<SavedTable<Part*>::Row> saved;  // its entry in the table of parts that snapshots save
};

}  // namespace penstock::detail::rolling
