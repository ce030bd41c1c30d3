// Asks PostgreSQL which copies of the program run the shards of a state, and which ones wait as standbys. It reports
// that for the dashboard, and warns of shards that no copy runs.
#include "runtime/connectors/postgres/state/copy_membership.hpp"

#include <string>
#include <utility>

#include "penstock/log.hpp"
#include "runtime/connectors/postgres/state/tables.hpp"

namespace penstock::postgres {

detail::CopiesReport CopyMembership::take(StateSession& session, std::size_t own, bool is_last) {
  // These are the columns of the first query.
  enum Fact : std::uint8_t { kShard, kHolder, kPrevious, kAgeMs, kSample, kSnapshot, kTimeUs };
  due_ = Clock::now() + std::chrono::milliseconds(1000 + 20 * claim_.shards);  // each shard reads the rows of all
  detail::CopiesReport report{claim_.name, own, std::chrono::steady_clock::now()};
  const Result rows = session.ask(
      "SELECT shard, " + present_holder() +
          ", previous_holder, (1000 * extract(epoch FROM now() - taken_over_at))::bigint, key_sample, snapshot, "
          "(1000000 * extract(epoch FROM statement_timestamp()))::bigint "
          "FROM penstock_states WHERE name = $1 AND shard BETWEEN 0 AND $2::int - 1 ORDER BY shard",
      {claim_.name, std::to_string(claim_.shards)});
  report.shards.resize(claim_.shards);
  std::string vacant;
  for (int row = 0; row < PQntuples(rows.get()); ++row) {
    const std::size_t index = number_in_cell(rows, row, kShard);
    detail::CopiesReport::Shard& shard = report.shards.at(index);
    report.database_time_us = number_in_cell(rows, row, kTimeUs);
    shard.holder = cell_of(rows, row, kHolder);
    shard.previous = cell_of(rows, row, kPrevious);
    if (!cell_of(rows, row, kAgeMs).empty())
      shard.takeover = std::chrono::steady_clock::now() - std::chrono::milliseconds(number_in_cell(rows, row, kAgeMs));
    if (index != own) samples_.compare(index, cell_of(rows, row, kSample));
    // The shard is vacant if it has no holder. The warning is urgent if this run ends and that shard has no snapshot.
    if (must_warn(index, shard.holder.empty(), is_last && number_in_cell(rows, row, kSnapshot) == 0))
      vacant += (vacant.empty() ? "" : ", ") + std::to_string(index);
  }
  if (!vacant.empty() && claim_.is_program) {
    detail::log(LogLevel::kWarning, "persist",
                "nobody runs shard " + vacant + " of '" + claim_.name +
                    "', so a part of the input is not read. Run at least " + std::to_string(claim_.shards) +
                    " instances");
  }
  // A standby shows itself with a lock on the negative id of the state, and has its name in application_name.
  const Result standbys =
      session.ask("SELECT substr(application_name, length('penstock ') + 1) FROM penstock_states JOIN " +
                      state_locks() + "ON key = -id JOIN pg_stat_activity USING (pid) WHERE name = $1 ORDER BY 1",
                  {claim_.name});
  for (int row = 0; row < PQntuples(standbys.get()); ++row) report.standbys.emplace_back(cell_of(standbys, row, 0));
  report.split_keys = samples_.finding();
  return report;
}

bool CopyMembership::must_warn(std::size_t shard, bool is_vacant, bool is_urgent) {
  if (!is_vacant) {
    vacancies_.erase(shard);
    return false;
  }
  Vacancy& vacancy = vacancies_[shard];
  return (is_urgent || Clock::now() - vacancy.since >= claim_.takeover_after) && !std::exchange(vacancy.is_told, true);
}

}  // namespace penstock::postgres
