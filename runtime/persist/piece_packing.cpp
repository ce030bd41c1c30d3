// Packs and unpacks pieces in *groups* of eight bytes. Each group has a *mask*, with a bit for each byte that is stored.
#include "runtime/persist/piece_packing.hpp"

#ifdef __x86_64__
#include <tmmintrin.h>
#endif

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <cstring>

#include "runtime/state/state_pages.hpp"

namespace penstock::detail {
namespace {

constexpr std::size_t kGroupBytes = 8;
constexpr std::size_t kLeastDistance = 16;
constexpr std::size_t kMostDistance = 255;
constexpr std::size_t kLeastBytesToPack = 4096;

// Returns the distance at which most bytes of three samples repeat.
std::size_t best_distance(std::string_view piece) {
  constexpr std::size_t kSampleBytes = 96;
  std::size_t best = kLeastDistance;
  unsigned most_repeats = 0;
  for (std::size_t distance = kLeastDistance; distance <= kMostDistance; ++distance) {
    unsigned repeats = 0;
    for (std::size_t quarter = 1; quarter < 4; ++quarter) {
      const char* const sample = &piece[quarter * piece.size() / 4];
      std::uint8_t equal = 0;
      for (std::size_t i = 0; i < kSampleBytes; ++i) equal += sample[i] == sample[i + distance] ? 1 : 0;
      repeats += equal;
    }
    // A multiple of the entries' length may win by chance, but it fits less often if some lengths differ.
    if (repeats <= most_repeats + most_repeats / 32) continue;
    best = distance;
    most_repeats = repeats;
  }
  return best;
}

// The next two functions convert so many whole groups, and return the end of the stored bytes. They may touch up to
// kGroupBytes after that end.
char* pack_groups(const char* plain, std::size_t distance, std::size_t groups, char* masks, char* stored) {
  for (std::size_t group = 0; group < groups; ++group) {
    unsigned mask = 0;
    for (unsigned bit = 0; bit < kGroupBytes; ++bit, ++plain) {
      const unsigned differs = *plain != *(plain - distance) ? 1 : 0;
      *stored = *plain;
      stored += differs;
      mask |= differs << bit;
    }
    masks[group] = static_cast<char>(mask);
  }
  return stored;
}
const char* unpack_groups(char* plain, std::size_t distance, std::size_t groups, const char* masks,
                          const char* stored) {
  for (std::size_t group = 0; group < groups; ++group, plain += kGroupBytes) {
    std::memcpy(plain, plain - distance, kGroupBytes);
    for (unsigned mask = static_cast<std::uint8_t>(masks[group]); mask != 0; mask &= mask - 1)
      plain[std::countr_zero(mask)] = *stored++;
  }
  return stored;
}

// For each mask, these tables say how the bytes of its group move.
struct GroupShuffles {
  using Indices = std::array<std::uint8_t, kGroupBytes>;

  std::array<Indices, 256> to_pack;
  // The indices from kGroupBytes mean the bytes of the earlier group.
  std::array<Indices, 256> to_unpack;
  std::array<std::uint8_t, 256> stored_bytes;
};
constexpr GroupShuffles kGroupShuffles = [] {
  GroupShuffles all{};
  for (unsigned mask = 0; mask < 256; ++mask) {
    std::uint8_t& count = all.stored_bytes[mask];
    for (unsigned bit = 0; bit < kGroupBytes; ++bit) {
      const bool is_stored = (mask >> bit) % 2 != 0;
      all.to_unpack[mask][bit] = static_cast<std::uint8_t>(is_stored ? count : kGroupBytes + bit);
      if (is_stored) all.to_pack[mask][count++] = static_cast<std::uint8_t>(bit);
    }
  }
  return all;
}();

#ifdef __x86_64__
bool can_shuffle() { return __builtin_cpu_supports("ssse3"); }

[[gnu::target("ssse3")]] char* pack_by_shuffles(const char* plain, std::size_t distance, std::size_t groups,
                                                char* masks, char* stored) {
  for (std::size_t group = 0; group < groups; ++group, plain += kGroupBytes) {
    const __m128i bytes = _mm_loadu_si64(plain);
    const __m128i equal = _mm_cmpeq_epi8(bytes, _mm_loadu_si64(plain - distance));
    const auto mask = static_cast<std::uint8_t>(~_mm_movemask_epi8(equal));
    _mm_storeu_si64(stored, _mm_shuffle_epi8(bytes, _mm_loadu_si64(kGroupShuffles.to_pack[mask].data())));
    stored += kGroupShuffles.stored_bytes[mask];
    masks[group] = static_cast<char>(mask);
  }
  return stored;
}

[[gnu::target("ssse3")]] const char* unpack_by_shuffles(char* plain, std::size_t distance, std::size_t groups,
                                                        const char* masks, const char* stored) {
  for (std::size_t group = 0; group < groups; ++group, plain += kGroupBytes) {
    const auto mask = static_cast<std::uint8_t>(masks[group]);
    const __m128i both = _mm_unpacklo_epi64(_mm_loadu_si64(stored), _mm_loadu_si64(plain - distance));
    _mm_storeu_si64(plain, _mm_shuffle_epi8(both, _mm_loadu_si64(kGroupShuffles.to_unpack[mask].data())));
    stored += kGroupShuffles.stored_bytes[mask];
  }
  return stored;
}
#else
bool can_shuffle() { return false; }
constexpr auto& pack_by_shuffles = pack_groups;
constexpr auto& unpack_by_shuffles = unpack_groups;
#endif

// The groups leave out the first `distance` bytes of a piece, and at least kGroupBytes at its end. These last bytes
// follow the stored ones, so no load reaches beyond the packed form.
std::size_t groups_in_piece(std::size_t size, std::size_t distance) { return (size - distance) / kGroupBytes - 1; }

}  // namespace

std::optional<std::string_view> pack_piece(std::string_view piece, std::string& buffer, PackingCode code) {
  if (piece.size() < kLeastBytesToPack) return std::nullopt;
  const std::size_t distance = best_distance(piece);
  const std::size_t groups = groups_in_piece(piece.size(), distance);
  buffer.resize(std::max(buffer.size(), 1 + groups + piece.size()));
  buffer[0] = static_cast<char>(distance);
  char* const masks = std::copy_n(piece.begin(), distance, &buffer[1]);
  const auto pack = code == PackingCode::kFastest && can_shuffle() ? pack_by_shuffles : pack_groups;
  char* const rest = pack(&piece[distance], distance, groups, masks, masks + groups);
  const std::string_view packed(buffer.data(),
                                std::ranges::copy(piece.substr(distance + groups * kGroupBytes), rest).out);
  if (packed.size() > piece.size() - piece.size() / 8) return std::nullopt;
  return packed;
}

std::string_view unpack_piece(std::string_view packed, std::size_t size, std::string& buffer, PackingCode code) {
  constexpr const char* kDamage = "a page cannot be unpacked";
  const std::size_t distance = packed.empty() ? 0 : static_cast<std::uint8_t>(packed[0]);
  require_sound_pages(distance >= kLeastDistance && distance < packed.size() && size >= distance + kGroupBytes &&
                          size <= kPagePieceBytes,
                      kDamage);
  const std::size_t groups = groups_in_piece(size, distance);
  const std::size_t rest_bytes = size - distance - groups * kGroupBytes;
  std::size_t expected = 1 + distance + groups + rest_bytes;
  for (const char mask : packed.substr(1 + distance, groups))
    expected += kGroupShuffles.stored_bytes[static_cast<std::uint8_t>(mask)];
  require_sound_pages(packed.size() == expected, kDamage);
  buffer.resize(size);
  char* const plain = std::copy_n(&packed[1], distance, buffer.data());
  const char* const masks = &packed[1 + distance];
  const auto unpack = code == PackingCode::kFastest && can_shuffle() ? unpack_by_shuffles : unpack_groups;
  std::copy_n(unpack(plain, distance, groups, masks, masks + groups), rest_bytes, plain + groups * kGroupBytes);
  return buffer;
}

}  // namespace penstock::detail
