// Lets workers do most of the work of rolled output, a sink that divides rows among many files
// (penstock/formats/rolled.hpp). A worker that parses a block also encodes its rows, and sorts them by their output
// files. In this file, a *run* is the rows of one block that go to the same file. The sink adds a run at once, instead
// of row by row. A worker may also *pack* a run, which means to compress it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "penstock/formats/rolled.hpp"
#include "runtime/formats/rolled/path_pattern.hpp"

namespace penstock::detail::rolling {

// The rows of one file, in their order. The views refer to the bytes that take_from() has got.
struct RowRun {
  // Removes a run from the start of the encoder's result, and refers to those bytes. Throws Unavailable.
  static RowRun take_from(std::string_view& bytes);
  // Removes and returns the first row. `sizes` must not be empty.
  std::string_view take_row();

  RowLabel label;  // the time and the keys of a row of this file
  Period period;
  std::uint64_t count = 0;
  std::uint64_t bytes = 0;  // the size before compression
  std::string_view packed;  // for FileEncoder::add_packed(), or empty
  // The size of each row, as 32-bit numbers. If this view is empty, the sink cannot divide the run where a file reaches
  // its limit.
  std::string_view sizes;
  std::string_view rows;  // empty if they are packed and have no sizes
};

// Appends the bytes from which a worker makes a SinkEncoder whose results are runs. Returns false if only the client
// can find the files of the rows, because rolled_by() has got a function instead of a member. Unlimited options must be
// SIZE_MAX.
bool describe_runs(const RolledTarget& target, const RollOptions& options, bool is_persisted, std::string& out);

}  // namespace penstock::detail::rolling
