// Sorts the entries of a hash table by their keys, so that windows emit their results in order. It sorts by ranks,
// which are numbers made of a few bytes of the keys, and so rarely reads a key again.
#include "penstock/detail/tables/key_order.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <span>
#include <utility>

#include "penstock/detail/tables/prefetch.hpp"

namespace penstock::detail {
namespace {

struct RankedEntry {
  std::uint64_t rank;
  void* entry;
};

// One call of sort_by_rank(). In each function, the entries have equal ranks before the one with this index.
struct RankSort {
  // Keys that are alike for so many ranks are compared, which limits the depth of the recursion.
  static constexpr std::size_t kMostRanks = 8;
  // Up to this many entries, a comparison sort is faster than a radix sort.
  static constexpr std::size_t kFewEntries = 48;

  void rank_and_sort(std::span<RankedEntry> all, std::size_t index) const {
    if (index == kMostRanks) {
      return std::sort(all.begin(), all.end(),
                       [this](const RankedEntry& a, const RankedEntry& b) { return comes_first(a.entry, b.entry); });
    }
    // The entries are scattered in memory, so later ones are loaded in advance.
    constexpr std::size_t kAhead = 16;
    for (std::size_t i = 0; i < all.size(); ++i) {
      if (i + kAhead < all.size()) prefetch_line(all[i + kAhead].entry);
      all[i].rank = rank_of(all[i].entry, index);
    }
    sort(all, index);
  }

  void sort(std::span<RankedEntry> all, std::size_t index) const {
    std::uint64_t differing = 0;
    for (const RankedEntry& each : all) differing |= each.rank ^ all.front().rank;
    if (differing == 0) return rank_and_sort(all, index + 1);
    if (all.size() > kFewEntries) return sort_by_byte(all, index, std::max(0, 56 - std::countl_zero(differing)));
    std::ranges::sort(all, {}, &RankedEntry::rank);
    for (std::size_t begin = 0, end = 1; begin < all.size(); begin = end++) {
      while (end < all.size() && all[end].rank == all[begin].rank) ++end;
      if (end - begin > 1) rank_and_sort(all.subspan(begin, end - begin), index + 1);
    }
  }

  // Sorts in place with a radix sort, by the highest eight bits in which the ranks differ.
  [[gnu::noinline]] void sort_by_byte(std::span<RankedEntry> all, std::size_t index, int shift) const {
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
      if (ends[bucket] - begin > 1) sort(all.subspan(begin, ends[bucket] - begin), index);
    }
  }

  std::uint64_t (*rank_of)(void*, std::size_t);
  bool (*comes_first)(void*, void*);
};

}  // namespace

bool find_rank(const std::string& text, std::size_t& index, std::uint64_t& rank) {
  const std::size_t at = index * kBytesInRank;
  if (index > 0 && at >= text.size()) {
    index -= std::max<std::size_t>(1, (text.size() + kBytesInRank - 1) / kBytesInRank);
    return false;
  }
  const std::size_t left = text.size() - at;
  if (left > kBytesInRank) {
    rank = (__builtin_bswap64(eight_bytes_at(text.data() + at)) & ~std::uint64_t{255}) | (kBytesInRank + 1);
    return true;
  }
  rank = left;
  for (std::size_t i = 0; i < left; ++i)
    rank |= std::uint64_t{static_cast<unsigned char>(text[at + i])} << (56 - 8 * i);
  return true;
}

void sort_by_rank(std::vector<void*>& entries, std::uint64_t (*rank_of)(void*, std::size_t),
                  bool (*comes_first)(void*, void*)) {
  if (entries.size() < 2) return;
  std::vector<RankedEntry> all;
  all.reserve(entries.size());
  for (void* const entry : entries) all.push_back({0, entry});
  RankSort{rank_of, comes_first}.rank_and_sort(all, 0);
  std::ranges::transform(all, entries.begin(), &RankedEntry::entry);
}

}  // namespace penstock::detail
