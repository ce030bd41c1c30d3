// Recognises the names that programs give to files while they still write them, such as a.tmp. Sources of folders skip
// these names. Sinks that write datasets avoid them for finished files, so that sources can read those.
#pragma once

#include <algorithm>
#include <array>
#include <string_view>

namespace penstock::detail {

// Returns the ending that marks the name as unfinished, or an empty text. A folder such as cpu.temp or type=order.part
// does not count as unfinished, because datasets name their folders after the values in their rows.
inline std::string_view unfinished_ending(std::string_view name, bool is_folder) {
  constexpr std::array<std::string_view, 8> kEndings{".tmp",      ".temp",       ".part",      ".partial",
                                                     ".filepart", ".crdownload", "._COPYING_", "~"};
  if (is_folder && (name.ends_with(".temp") || name.find('=') != std::string_view::npos)) return {};
  const auto* const found = std::ranges::find_if(kEndings, [&](std::string_view end) { return name.ends_with(end); });
  return found != kEndings.end() ? *found : std::string_view();
}

}  // namespace penstock::detail
