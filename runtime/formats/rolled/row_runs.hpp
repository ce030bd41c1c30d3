// The rows that a worker has encoded for rolled output, sorted by their files.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "penstock/formats/rolled.hpp"
#include "runtime/formats/rolled/path_pattern.hpp"

namespace penstock::detail::rolling {

// The rows of one file, in their order.
struct RowRun {
  // Removes a run from the start of the encoder's result, and refers to those bytes. Throws Unavailable.
  static RowRun take_from(std::string_view& bytes);
  // Removes the first row. Requires `sizes`.
  std::string_view take_row();

  RowLabel label;  // of the first row
  Period period;
  std::uint64_t count = 0;
  std::uint64_t bytes = 0;  // before compression
  std::string_view packed;  // for FileEncoder::add_packed(), or empty
  std::string_view sizes;   // of each row. Without them, the run cannot be divided at a limit of the file.
  std::string_view rows;    // empty if they are packed and have no sizes
};

// Describes a SinkEncoder whose results are runs. Returns false if only the client can find the files of the rows.
// Unlimited options must be SIZE_MAX.
bool describe_runs(const RolledTarget& target, const RollOptions& options, bool is_persisted, std::string& out);

}  // namespace penstock::detail::rolling
