// Sorts the entries of a hash table by their keys, so that windows emit their results in order. It sorts by ranks,
// which are numbers made of the first bytes of the keys, and so rarely reads a key again.
#include "penstock/detail/tables/key_order.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <span>
#include <utility>

namespace penstock::detail {
namespace {

struct RankedEntry {
  std::uint64_t rank;
  void* entry;
};

// Sorts in place with a radix sort, by the highest eight bits in which the ranks differ.
void sort_ranked(std::span<RankedEntry> all, bool (*comes_first)(void*, void*)) {
  // Up to this many entries, a comparison sort is used. It also sorts entries whose ranks are all equal.
  constexpr std::size_t kFewEntries = 48;
  std::uint64_t differing = 0;
  for (const RankedEntry& each : all) differing |= each.rank ^ all.front().rank;
  if (all.size() <= kFewEntries || differing == 0) {
    return std::sort(all.begin(), all.end(), [comes_first](const RankedEntry& a, const RankedEntry& b) {
      return a.rank != b.rank ? a.rank < b.rank : comes_first(a.entry, b.entry);
    });
  }
  const int shift = std::max(0, 56 - std::countl_zero(differing));
  const auto bucket_of = [shift](const RankedEntry& each) { return each.rank >> shift & 255U; };
  // Count the entries of each bucket, and turn the counts into ranges. A bucket is filled up to `next`, and ends at
  // `ends`.
  std::array<std::size_t, 256> next{};
  std::array<std::size_t, 256> ends{};
  for (const RankedEntry& each : all) ++ends[bucket_of(each)];
  for (std::size_t bucket = 1; bucket < ends.size(); ++bucket) ends[bucket] += next[bucket] = ends[bucket - 1];
  // Each swap moves one entry into its own bucket. When a bucket is complete, sort it by the lower bits.
  for (std::size_t bucket = 0, begin = 0; bucket < ends.size(); begin = ends[bucket++]) {
    while (next[bucket] < ends[bucket]) {
      for (std::size_t i = next[bucket]; i < ends[bucket]; ++i) std::swap(all[i], all[next[bucket_of(all[i])]++]);
    }
    if (ends[bucket] - begin > 1) sort_ranked(all.subspan(begin, ends[bucket] - begin), comes_first);
  }
}

}  // namespace

std::uint64_t rank_of_text(const std::string& text) {
  return __builtin_bswap64(text.size() <= ShortText::kMostBytes ? ShortText(text).first : eight_bytes_at(text.data()));
}

void sort_by_rank(std::vector<void*>& entries, std::uint64_t (*rank_of)(void*), bool (*comes_first)(void*, void*)) {
  if (entries.size() < 2) return;
  std::vector<RankedEntry> all;
  all.reserve(entries.size());
  for (void* const entry : entries) all.push_back({rank_of(entry), entry});
  sort_ranked(all, comes_first);
  std::ranges::transform(all, entries.begin(), &RankedEntry::entry);
}

}  // namespace penstock::detail
