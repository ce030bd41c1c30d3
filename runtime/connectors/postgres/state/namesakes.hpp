// Notices copies that do not exclude each other, because "$user" in their search_path gives each user its own tables.
#pragma once

#include <cstddef>
#include <string>

#include "runtime/connectors/postgres/state/session.hpp"

namespace penstock::postgres {

// Shows this session to users who cannot read its tables. Returns a warning if another schema has a state of this name.
std::string meet_namesakes(StateSession& session, const std::string& name, std::size_t shard);

}  // namespace penstock::postgres
