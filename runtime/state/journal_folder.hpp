// The location of the journals of durable sources. The connectors write them, and persist() looks for those without a
// source.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "runtime/state/random_id.hpp"

namespace penstock::detail {

// This folder has one folder for each journal, which is named after its id. The saved state of the source has that id
// too.
inline std::string folder_of_journals(const std::string& state_file) { return state_file + "-messages"; }

inline constexpr std::size_t kJournalIdLength = 16;
inline bool is_journal_id(std::string_view text) {
  return text.size() == kJournalIdLength && text.find_first_not_of(kDigitsOfIds) == std::string_view::npos;
}

// A journal without messages has only this file.
inline constexpr const char* kJournalHead = "head";

}  // namespace penstock::detail
