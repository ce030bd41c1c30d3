// A source with the option `durable` writes the messages that it receives to a *journal* on the disk, so that a crash
// loses none. The connectors write the journals, and persist() looks for journals whose source is no longer in the
// program. This file has the names on which both must agree. For example, the state file "job.db" keeps a journal in
// "job.db-messages/0123456789abcdef/".
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "runtime/state/random_id.hpp"

namespace penstock::detail {

// Returns the folder that has one subfolder for each journal. A subfolder is named after the id of its journal, and the
// source saves that id in its state.
inline std::string folder_of_journals(const std::string& state_file) { return state_file + "-messages"; }

inline constexpr std::size_t kJournalIdLength = 16;
inline bool is_journal_id(std::string_view text) {
  return text.size() == kJournalIdLength && text.find_first_not_of(kDigitsOfIds) == std::string_view::npos;
}

// A journal without messages has only this file.
inline constexpr const char* kJournalHead = "head";

}  // namespace penstock::detail
