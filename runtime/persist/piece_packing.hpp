// The time of a large snapshot depends mostly on the bytes that pass through SQLite. The entries of a page usually have
// one length, and most of their bytes equal those of the entry before. So the state file *packs* a piece: it stores
// only the bytes that differ from the byte at a fixed *distance* before them. Unlike a general compressor, that needs
// no search for each entry. runtime/persist/state-file.md defines the packed form.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace penstock::detail {

// Both give the same bytes. Tests choose kPortable, to check the code for processors without SSSE3.
enum class PackingCode : std::uint8_t { kFastest, kPortable };

// Returns the packed form, which points into `buffer`. Returns no value if packing would gain little.
std::optional<std::string_view> pack_piece(std::string_view piece, std::string& buffer,
                                           PackingCode code = PackingCode::kFastest);
// Returns the piece of this size, which points into `buffer`. Throws DamagedPages.
std::string_view unpack_piece(std::string_view packed, std::size_t size, std::string& buffer,
                              PackingCode code = PackingCode::kFastest);

}  // namespace penstock::detail
