// One output file, from its first row until it is published.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "penstock/detail/state/saved_table.hpp"
#include "penstock/token.hpp"
#include "runtime/formats/rolled/path_pattern.hpp"
#include "runtime/formats/rolled/spool.hpp"

namespace penstock::detail::rolling {

// A part is open while it takes rows, then closed, and staged when the hidden folder has its complete file.
struct Part {
  std::uint64_t id = 0;  // later parts have larger ones
  std::string name;
  std::string keys;
  Period period;
  std::uint64_t rows = 0;
  std::uint64_t bytes = 0;
  WorkFile first_segment = 0;
  Chunk last;
  bool is_closed = false;
  WorkFile staged = 0;
  std::uint64_t number = 0;  // in its path, once it is staged

  // The rest is not saved.
  std::vector<Rows> buffers;  // each becomes a chunk
  std::vector<Token> tokens;  // only without persist()
  TimePoint opened;
  std::uint64_t bytes_before = 0;  // of the whole sink, when it was opened
  std::uint64_t save = 0;          // that has its number
  bool is_renamed = false;         // but its folders are not synced yet
  std::optional<SavedTable<Part*>::Row> saved;
};

}  // namespace penstock::detail::rolling
