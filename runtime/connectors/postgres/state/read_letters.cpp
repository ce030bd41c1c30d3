// Checks that PostgreSQL still has the last batch of elements (*letter*) that this shard has read from each other
// shard. A failover may lose letters, and this copy must then stop before it saves their effects.
#include "runtime/connectors/postgres/state/read_letters.hpp"

#include <algorithm>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"

namespace penstock::postgres {
namespace {

// Each letter ends with a checksum of this size.
constexpr std::size_t kChecksumBytes = 8;

// This query returns the senders of the letters that are gone. The arrays $3 to $6 describe the letters of the node $2
// to the shard with the id $1.
constexpr const char* kLostLetters = R"(
  SELECT sender FROM penstock_states own,
    unnest($3::int[], $4::bigint[], $5::text[], $6::text[]) AS last (sender, place, writer, checksum)
  WHERE own.id = $1
    AND place >= coalesce((SELECT taken[sender + 1] FROM penstock_exchanges WHERE state = own.id AND node = $2), 0)
    AND NOT EXISTS (SELECT FROM penstock_states peer JOIN penstock_mail m ON m.state = peer.id
      WHERE peer.name = own.name AND peer.shard = sender AND m.node = $2 AND m.target = own.shard AND m.position = place
        AND m.xmin::text = writer AND encode(substring(m.bytes FROM length(m.bytes) - 7), 'hex') = checksum)
    AND own.shard >= 0)";

}  // namespace

void ReadLetters::note(const std::string& node, const detail::Letter& letter, std::uint64_t transaction) {
  const detail::MutexLock lock(mutex_);
  Last& last = last_[node][letter.peer];
  if (letter.position < last.position) return;
  last = {letter.position, transaction,
          letter.bytes.substr(letter.bytes.size() - std::min(letter.bytes.size(), kChecksumBytes))};
}

void ReadLetters::check(StateSession& session) const {
  detail::UniqueLock lock(mutex_);
  // The queries use a copy, so that note() need not wait for the server.
  const auto all = last_;
  lock.unlock();
  for (const auto& [node, letters] : all) {
    // The last four parameters become SQL arrays such as {0,1}, each with one entry for each sender.
    std::vector<std::string> parameters{std::to_string(state_), node, "{", "{", "{", "{"};
    for (const auto& [sender, last] : letters) {
      const char* const end = sender == letters.rbegin()->first ? "}" : ",";
      absl::StrAppend(&parameters[2], sender, end);
      absl::StrAppend(&parameters[3], last.position, end);
      absl::StrAppend(&parameters[4], last.transaction, end);
      absl::StrAppend(&parameters[5], "\"", absl::BytesToHexString(last.checksum), "\"", end);
    }
    const Result lost = session.ask(kLostLetters, parameters);
    if (PQntuples(lost.get()) == 0) continue;
    lease_->lose(absl::StrCat(
        "this instance writes nothing more: the server has lost shuffle data that '", node, "' has read from shard ",
        std::string(cell_of(lost, 0, 0)),
        ", as after a failover to an asynchronous replica or a restore. Restart the program to continue from "
        "what the server has"));
    std::rethrow_exception(lease_->error());
  }
}

}  // namespace penstock::postgres
