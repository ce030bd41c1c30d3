// Warns if two copies of a program believe that they share a state in PostgreSQL, but do not. "$user" in the
// search_path can give each database user its own tables. Copies that log in as different users then do not exclude
// each other, and process each element twice. So a copy that takes a shard looks for a *namesake*, which is a state
// with the same name in another schema.
#pragma once

#include <cstddef>
#include <string>

#include "runtime/connectors/postgres/state/session.hpp"

namespace penstock::postgres {

// Takes an advisory lock that shows this session to users who cannot read its tables. Returns a warning if another
// schema has a state of this name, and otherwise an empty text.
std::string meet_namesakes(StateSession& session, const std::string& name, std::size_t shard);

}  // namespace penstock::postgres
