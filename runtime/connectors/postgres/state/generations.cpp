// Changes the number of shards of a state in PostgreSQL. It has the command `penstock state reshard`, which files the
// request, and the steps by which any copy of the program replaces the old (*former*) shards with new ones.
//
// In the table penstock_states, the former shard i has the number -1 - i. The advisory lock x'50656E73' ("Pens") lets
// only one session at a time file a request, replace shards or register a state.
#include "runtime/connectors/postgres/state/generations.hpp"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "absl/functional/function_ref.h"
#include "penstock/detail/warning_limit.hpp"
#include "penstock/log.hpp"
#include "runtime/connectors/postgres/state/pages.hpp"
#include "runtime/connectors/postgres/state/tables.hpp"

namespace penstock::postgres {
namespace {

// This subquery selects all shards of the state $1, including the former ones.
constexpr const char* kIdsOfName = "(SELECT id FROM penstock_states WHERE name = $1)";
// This condition is true if an exchange has unread mail for the shard `s`. A letter of 32 bytes has no elements, and
// the flag 2 in its byte 8 is SenderStatus::kHasLeft (runtime/exchange/letter.hpp). An exchange sends that flag to all
// shards and to itself when it ends. Only its next run would read the empty letters that come then, so these do not
// count.
constexpr const char* kHasMail =
    "EXISTS (SELECT FROM penstock_mail m JOIN penstock_states ON id = state WHERE name = s.name AND target = s.shard "
    "AND (length(bytes) > 32 OR NOT EXISTS (SELECT FROM penstock_mail WHERE state = s.id AND node = m.node AND "
    "target = s.shard AND CASE WHEN length(bytes) = 32 THEN get_byte(bytes, 8) & 2 > 0 END)))";
constexpr const char* kHasExchange = "EXISTS (SELECT FROM penstock_exchanges WHERE state = s.id)";
// This query locks the rows of the present shards, so that none of them can write a snapshot.
constexpr const char* kLockShards = "SELECT FROM penstock_states WHERE name = $1 AND shard >= 0 ORDER BY id FOR UPDATE";

// Extracts a shard's Readiness from the text in its column key_sample.
detail::Readiness readiness_in(std::string_view key_sample) {
  const std::string_view mark = kBeforeReadiness;
  const std::size_t at = key_sample.find(mark);
  return at == std::string_view::npos ? detail::Readiness()
                                      : detail::Readiness::of_text(key_sample.substr(at + mark.size()));
}

// Decides from the rows of all shards whether they can be replaced by `wanted` shards now, later or not at all.
detail::ReshardVerdict judge_state(StateSession& session, const std::string& name, std::size_t wanted) {
  const std::string exchanges = has_format_2(session) ? std::string(kHasMail) + ", " + kHasExchange : "false, false";
  const Result rows = session.ask("SELECT key_sample, " + present_holder() + ", " + exchanges +
                                      " FROM penstock_states s WHERE name = $1 AND shard >= 0 ORDER BY shard",
                                  {name});
  std::vector<detail::ShardStanding> shards;
  for (int row = 0; row < PQntuples(rows.get()); ++row)
    shards.push_back({readiness_in(cell_of(rows, row, 0)), !cell_of(rows, row, 1).empty(), cell_of(rows, row, 2) == "t",
                      cell_of(rows, row, 3) == "t"});
  if (shards.size() != generations_of(session, name).shards) return {"The state of a shard was deleted"};
  return detail::judge_shards(shards, wanted);
}

void in_transaction(StateSession& session, absl::FunctionRef<void()> work) {
  try {
    session.run("BEGIN");
    work();
    session.run("COMMIT");
  } catch (...) {
    if (session.socket() >= 0) session.run("ROLLBACK");
    throw;
  }
}

void withdraw_request(StateSession& session, const std::string& name) {
  session.ask(std::string("DELETE FROM penstock_reshards WHERE state IN ") + kIdsOfName, {name});
}

// Replaces the shards if a request is pending and all of them are ready. This function locks the rows of the shards, as
// each snapshot does first. So no snapshot is being written, and later ones find that their shard was replaced. The
// column `shards` of a former shard is negated too, because a standby of an older release would otherwise take that
// shard.
void replace_shards(StateSession& session, const std::string& name) {
  if (cell_of(session.ask("SELECT pg_try_advisory_xact_lock(x'50656E73'::int, 0)"), 0, 0) != "t") return;
  const Result locked = session.ask(kLockShards + std::string(" SKIP LOCKED"), {name});
  const Generations now = generations_of(session, name);
  if (now.wanted == 0) return;
  const detail::ReshardVerdict verdict = judge_state(session, name, now.wanted);
  if (!verdict.refusal.empty()) {
    detail::log(LogLevel::kWarning, "persist", "'" + name + "' keeps its number of shards. " + verdict.refusal);
    return withdraw_request(session, name);
  }
  // A later call tries again if a shard is not ready, or if its row was skipped because a snapshot has locked it.
  if (!verdict.delay.empty() || std::cmp_not_equal(PQntuples(locked.get()), now.shards)) return;
  withdraw_request(session, name);
  session.ask("UPDATE penstock_states SET shard = -1 - shard, shards = -shards WHERE name = $1", {name});
  session.ask("INSERT INTO penstock_states (name, shard, shards) SELECT $1, generate_series(0, $2::int - 1), $2::int",
              {name, std::to_string(now.wanted)});
}

// Deletes a part of the stored snapshots of the former shards. One statement for all of them could take longer than
// takeover_after, the time after which a silent copy loses its shard. Each statement checks again that no shard needs
// these rows.
void delete_some_former_pages(StateSession& session, const std::string& name) {
  const std::string unneeded =
      "SELECT id FROM penstock_states WHERE name = $1 AND shard < 0 AND NOT EXISTS "
      "(SELECT FROM penstock_states WHERE name = $1 AND snapshot = 0) ";
  session.ask("DELETE FROM penstock_pages WHERE ctid = ANY(ARRAY(SELECT ctid FROM penstock_pages WHERE state IN (" +
                  unneeded + ") LIMIT 256 FOR UPDATE SKIP LOCKED))",
              {name});
  session.ask("DELETE FROM penstock_states WHERE id IN (" + unneeded +
                  "AND NOT EXISTS (SELECT FROM penstock_pages WHERE state = id) FOR UPDATE SKIP LOCKED)",
              {name});
}

// Undoes replace_shards() if no new shard has a snapshot. It clears the tokens by which copies recognise their rows
// (lock.hpp), so that the copies which were replaced cannot continue.
void bring_former_shards_back(StateSession& session, const std::string& name) {
  session.ask(kLockShards, {name});
  if (!generations_of(session, name).can_go_back()) return;
  session.ask("DELETE FROM penstock_states WHERE name = $1 AND shard >= 0", {name});
  session.ask("UPDATE penstock_states SET shard = -1 - shard, shards = -shards, token = '' WHERE name = $1", {name});
}

// Runs one command `penstock state reshard` on a session of its own. It files or cancels a request, and can wait for
// the change. It blocks the calling thread.
class ReshardCommand {
 public:
  ReshardCommand(const std::string& address, const detail::ReshardRequest& request)
      : request_(request),
        name_(request.name),
        // The command is never cancelled, and has no lease that the server's answers would renew.
        session_(
            with_timeout({"PostgreSQL", address}), [] { return false; }, [](Duration /*sent*/) {}) {}

  detail::ReshardResult run() {
    session_.open();
    if (!has_state_tables(session_) || look().shards == 0)
      throw Error("the database has no state '" + name_ + "'. Check the address and --name");
    // First, finish an earlier reshard whose new shards all have a snapshot.
    while (look().former > 0 && look().unsaved == 0) delete_some_former_pages(session_, name_);
    bool is_pending = false;
    exclusively([&] {
      // A request for 0 shards means --cancel.
      is_pending = request_.shards == 0 ? cancel() : ask();
      replaced_id_ = first_id();
    });
    if (is_pending && request_.timeout > Duration::zero()) wait();
    advance_generations(session_, name_);
    const Generations now = look();
    return {now.shards, now.wanted != 0};
  }

 private:
  // The server ends the session of a frozen command, whose locks would hold up the copies.
  static Address with_timeout(Address address) {
    address.lock_timeout = std::chrono::seconds{10};
    return address;
  }

  Generations look() { return generations_of(session_, name_); }

  void exclusively(absl::FunctionRef<void()> work) {
    in_transaction(session_, [&] {
      session_.run("SELECT pg_advisory_xact_lock(x'50656E73'::int, 0)");
      work();
    });
  }

  // cancel() and ask() return whether a request is pending. An error takes all their changes back.
  bool cancel() {
    if (look().wanted != 0) withdraw_request(session_, name_);
    leave_new_shards();
    return false;
  }

  bool ask() {
    const auto is_done = [this] { return look().shards == request_.shards && !request_.is_forced; };
    if (const std::size_t wanted = look().wanted; wanted != 0) {
      if (wanted == request_.shards) return true;
      throw Error("'" + name_ + "' is changing to " + std::to_string(wanted) +
                  " shards. Wait for that, or use --cancel");
    }
    if (!is_done()) leave_new_shards();
    if (is_done()) return false;
    if (const std::string warning = check_is_divisible().warning; !warning.empty())
      detail::log(LogLevel::kWarning, "persist", "'" + name_ + "': " + warning);
    use_format_2(session_);
    session_.ask("INSERT INTO penstock_reshards SELECT id, $2 FROM penstock_states WHERE name = $1 AND shard = 0",
                 {name_, std::to_string(request_.shards)});
    return true;
  }

  // Goes back to the former shards of an unfinished reshard. Throws Error if a new shard has begun already.
  void leave_new_shards() {
    if (look().can_go_back()) bring_former_shards_back(session_, name_);
    if (const Generations now = look(); now.former > 0) {
      throw Error("'" + name_ + "' has changed to " + std::to_string(now.shards) +
                  " shards, and some of them have begun. Start the others, and then change the number again");
    }
  }

  // Throws Error if the number of shards cannot change, and otherwise returns the verdict.
  detail::ReshardVerdict check_is_divisible() {
    detail::ReshardVerdict verdict = judge_state(session_, name_, request_.shards);
    if (!verdict.refusal.empty())
      throw Error("the number of shards of '" + name_ + "' cannot change.\n" + verdict.refusal);
    return verdict;
  }

  // Returns the id of the row of shard 0, which changes when the shards are replaced.
  std::uint64_t first_id() {
    return number_in_cell(session_.ask("SELECT max(id) FROM penstock_states WHERE name = $1 AND shard = 0", {name_}), 0,
                          0);
  }

  // Advances the reshard until the request is gone, and regularly tells the user what delays it. Throws Error after the
  // timeout, or if the request has ended without the change.
  void wait() {
    using Clock = std::chrono::steady_clock;
    constexpr Duration kBetweenLooks = std::chrono::milliseconds{20};
    constexpr Duration kBetweenNotices = std::chrono::seconds{3};
    const Clock::time_point end = Clock::now() + request_.timeout;
    detail::WarningLimit notices(kBetweenNotices, Clock::now() + kBetweenNotices);
    for (; advance_generations(session_, name_).wanted != 0; std::this_thread::sleep_for(kBetweenLooks)) {
      if (Clock::now() < end && !notices.allows(Clock::now())) continue;
      const std::string delay = judge_state(session_, name_, request_.shards).delay;
      if (Clock::now() >= end) give_up(delay.empty() ? "a shard is writing a snapshot" : delay);
      if (request_.tell && !delay.empty()) request_.tell(delay);
    }
    // The request is gone: it was carried out, or a copy has refused it, or another command has cancelled it.
    if (first_id() != replaced_id_ && look().shards == request_.shards) return;
    check_is_divisible();
    throw Error("another command has cancelled the change");
  }

  // Withdraws the request and throws Error. It returns instead if a copy has made the change meanwhile.
  void give_up(const std::string& delay) {
    Generations now;
    exclusively([&] {
      now = look();
      withdraw_request(session_, name_);
    });
    if (now.wanted == 0) return;
    throw Error("the time is over, so '" + name_ + "' goes on with " + std::to_string(now.shards) +
                " shards: " + delay + ". To wait longer, raise --timeout");
  }

  const detail::ReshardRequest& request_;
  const std::string& name_;
  StateSession session_;
  std::uint64_t replaced_id_ = 0;  // the id of shard 0 when the request was made
};

}  // namespace

Generations generations_of(StateSession& session, const std::string& name) {
  const std::string wanted =
      has_format_2(session)
          ? std::string("(SELECT max(shards) FROM penstock_reshards WHERE state IN ") + kIdsOfName + ")"
          : "0";
  const Result row = session.ask(
      "SELECT max(shards) FILTER (WHERE shard >= 0), max(-shards) FILTER (WHERE shard < 0), count(*) FILTER (WHERE "
      "snapshot = 0), " +
          wanted + " FROM penstock_states WHERE name = $1",
      {name});
  return {number_in_cell(row, 0, 0), number_in_cell(row, 0, 1), number_in_cell(row, 0, 2), number_in_cell(row, 0, 3)};
}

detail::Readiness readiness_of_state(StateSession& session, std::uint64_t id) {
  return readiness_in(
      cell_of(session.ask("SELECT max(key_sample) FROM penstock_states WHERE id = $1", {std::to_string(id)}), 0, 0));
}

std::vector<std::shared_ptr<const detail::StoredState>> read_former_shards(StateSession& session,
                                                                           const std::string& name) {
  const Result rows =
      session.ask("SELECT id, -shards FROM penstock_states WHERE name = $1 AND shard < 0 ORDER BY shard DESC", {name});
  std::vector<std::shared_ptr<const detail::StoredState>> states;
  for (int row = 0; row < PQntuples(rows.get()); ++row) {
    if (std::cmp_not_equal(number_in_cell(rows, row, 1), PQntuples(rows.get())))
      throw Error(session.message("the state of a former shard of '" + name + "' was deleted. Restore a backup"));
    states.push_back(std::make_shared<detail::StoredState>(ShardPages(number_in_cell(rows, row, 0)).read(session)));
  }
  return states;
}

Generations advance_generations(StateSession& session, const std::string& name) {
  const Generations now = generations_of(session, name);
  if (now.former > 0 && now.unsaved == 0) delete_some_former_pages(session, name);
  if (now.wanted != 0 && judge_state(session, name, now.wanted).delay.empty())
    in_transaction(session, [&] { replace_shards(session, name); });
  return now;
}

detail::ReshardResult run_reshard(const std::string& address, const detail::ReshardRequest& request) {
  return ReshardCommand(address, request).run();
}

}  // namespace penstock::postgres
