// Tells whether the bytes of a file that are in a saved total have changed. Samples of its ends miss a correction in the middle.
#pragma once

#include <array>
#include <cstdint>

#include "runtime/files/checksum.hpp"
#include "runtime/files/followed_file.hpp"

namespace penstock::detail {

class NodeBase;

// Whether the records of this source reach a total or windows with any_order, which later runs continue. With `as_table`, the rows
// that look_up() gives to other elements count too.
bool feeds_totals(NodeBase& source, bool as_table = false);

// A checksum of the start of one file. docs/state-file.md defines it, so it must not change.
class ContentDigest {
 public:
  // A larger file would take too long to read twice.
  static constexpr std::uint64_t kMostBytes = std::uint64_t{64} << 20;

  // Returns the digest of the first `size` bytes, or 0 if these are none or too many. A further call with a larger size reads only
  // the rest. Throws FileError.
  std::uint64_t of(const FollowedFile& file, std::uint64_t size);

 private:
  std::array<Checksum, 4> lanes_;  // the processor computes them at the same time
  std::uint64_t added_ = 0;        // bytes
};

}  // namespace penstock::detail
