// Computes the checksum of all bytes of an input file, by which a later run notices that the file was corrected.
#include "runtime/sources/content_digest.hpp"

#include <algorithm>
#include <string>

#include "penstock/detail/tables/short_text.hpp"
#include "runtime/graph/topology/topology.hpp"

namespace penstock::detail {

bool feeds_totals(NodeBase& source, bool as_table) {
  return output_of(source, {.dead_letters = true, .tables = !as_table}).needs_whole_input;
}

std::uint64_t ContentDigest::of(const FollowedFile& file, std::uint64_t size) {
  // Each of the four lanes takes 8 bytes of a group.
  constexpr std::uint64_t kGroup = 32;
  if (size > 0 && file.object() != nullptr) return checksum_of_etag(file.status()) | 1U;
  if (size == 0 || size > kMostBytes) return 0;
  if (size < added_) *this = {};
  while (size - added_ >= kGroup) {
    const std::string bytes =
        file.bytes_at(added_, std::min<std::uint64_t>(FollowedFile::kChunkBytes, (size - added_) / kGroup * kGroup));
    if (bytes.size() < kGroup) break;  // the file has become shorter
    auto [a, b, c, d] = lanes_;
    const char* const end = bytes.data() + bytes.size() / kGroup * kGroup;
    for (const char* at = bytes.data(); at != end; at += kGroup) {
      a.add(eight_bytes_at(at));
      b.add(eight_bytes_at(at + 8));
      c.add(eight_bytes_at(at + 16));
      d.add(eight_bytes_at(at + 24));
    }
    lanes_ = {a, b, c, d};
    added_ += static_cast<std::uint64_t>(end - bytes.data());
  }
  Checksum all;
  for (const Checksum& lane : lanes_) all.add(lane.all_bits());
  // The lowest bit is set, because 0 means that there is no digest.
  return all.add(file.bytes_at(added_, size % kGroup)).all_bits() | 1U;
}

}  // namespace penstock::detail
