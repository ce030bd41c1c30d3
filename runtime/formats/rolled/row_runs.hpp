// Lets workers encode the rows of rolled output, and sort them by their files. The rows of one file form a run, which
// the sink adds at once. A worker may also pack a run, which means to compress it.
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

  RowLabel label;  // the label of the first row
  Period period;
  std::uint64_t count = 0;
  std::uint64_t bytes = 0;  // the size before compression
  std::string_view packed;  // for FileEncoder::add_packed(), or empty
  // This view has the size of each row. Without the sizes, the run cannot be divided at a limit of the file.
  std::string_view sizes;
  std::string_view rows;  // empty if they are packed and have no sizes
};

// Describes a SinkEncoder whose results are runs. Returns false if only the client can find the files of the rows.
// Unlimited options must be SIZE_MAX.
bool describe_runs(const RolledTarget& target, const RollOptions& options, bool is_persisted, std::string& out);

}  // namespace penstock::detail::rolling
