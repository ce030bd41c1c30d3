// Lets persist() and the command `penstock state` keep a state in PostgreSQL, by implementing their interfaces
// StateStore and StateServer. They find this code through the weak symbol penstock_state_server(), so other programs
// need no libpq.
//
// This file combines three parts. The *lock* (lock.hpp) lets one copy at a time run a shard. The *pages* (pages.hpp)
// have the bytes of the shard's snapshot. The *mail* (mail.hpp) has the elements that shards send to each other through
// exchange(). After a change of the number of shards, the *former* shards stay in the tables with negative numbers,
// until each new shard has a snapshot (generations.hpp).
#include <memory>
#include <utility>

#include "runtime/connectors/postgres/state/lock.hpp"
#include "runtime/connectors/postgres/state/mail.hpp"
#include "runtime/connectors/postgres/state/pages.hpp"
#include "runtime/connectors/postgres/state/tables.hpp"

namespace penstock::postgres {
namespace {

// Stores the snapshots of one shard, whose lock it holds through a StateLock. One transaction writes the pages and the
// mail of a snapshot. knows_pages_ is false while pages_ may differ from the table. Use it on one thread at a time.
class PostgresStore final : public detail::StateStore {
 public:
  explicit PostgresStore(detail::StateClaim claim) : lock_(std::move(claim)), pages_(lock_.id()) {}

  std::shared_ptr<detail::DrainOrder> drain_order() const override { return lock_.drain_order(); }
  std::uint64_t size() const override { return pages_.bytes(); }
  std::shared_ptr<detail::Lease> lease() const override { return lock_.lease(); }
  std::unique_ptr<detail::Mailbox> open_mailbox() override {
    return postgres::open_mailbox(lock_.claim(), lock_.id(), lease(), read_letters_);
  }

 private:
  detail::StoredState read_state(bool needs_all_rows) override {
    // Pages beyond this size are read twice, so that a restart does not hold a large state twice.
    constexpr std::size_t kKeptBytes = std::size_t{64} << 20;
    detail::StoredState state;
    knows_pages_ = false;
    lock_.transact([&](StateSession& session) {
      state = pages_.read(session, needs_all_rows ? SIZE_MAX : kKeptBytes);
      state.readiness = readiness_of_state(session, lock_.id());
      // A shard without a snapshot may be new after a reshard. It then starts from the states of the former shards.
      if (state.number == 0) state.former = read_former_shards(session, lock_.claim().name);
    });
    knows_pages_ = true;
    state.shard = lock_.shard();
    state.start_of_shards = lock_.start_of_shards();
    number_ = state.number;
    return state;
  }

  std::string fetch_page(std::uint64_t number) override {
    std::string content;
    lock_.transact([&](StateSession& session) { content = pages_.read_page(session, number); });
    return content;
  }

  // The lease is this copy's right to run the shard. The function waits while an outage leaves that right in doubt, and
  // throws if it is lost.
  void check_owned() override {
    if (!lease()->wait()) std::rethrow_exception(lease()->error());
  }

  // A commit whose answer was lost may have happened. Writing the same changes again does no harm.
  void commit(const detail::FileHeader& header, const detail::SnapshotContent& snapshot,
              const std::vector<std::size_t>& stored) override {
    lock_.commit(number_ + 1, snapshot, readiness_, [&](StateSession& session) {
      read_letters_->check(session);
      // The flag stays false until the commit has succeeded, so another attempt first reads the pages from the table
      // again.
      if (!std::exchange(knows_pages_, false)) pages_.read(session, 0);
      pages_.write(session, number_ + 1, header, snapshot, stored);
      for (const detail::NodeChanges& node : snapshot.nodes) {
        if (node.mail) write_mail(session, lock_.id(), *node.mail);
      }
    });
    knows_pages_ = true;
  }

  StateLock lock_;
  ShardPages pages_;
  const std::shared_ptr<ReadLetters> read_letters_ = std::make_shared<ReadLetters>(lock_.id(), lock_.lease());
  bool knows_pages_ = false;
};

// This read-only session sees one consistent snapshot while a program writes the next.
struct StateViewer : StateSession {
  explicit StateViewer(
      const std::string& address, std::function<bool()> is_cancelled = [] { return false; })
      : StateSession({"PostgreSQL", address}, std::move(is_cancelled), [](Duration /*sent*/) {}) {
    open();
    run("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY");
  }
};

// These columns of list() need the tables for exchanges and reshards, which a database in format 1 lacks. They say
// whether the state `s` has an exchange, how many bytes of unread mail it has, and its next number of shards.
constexpr const char* kFactsOfFormat2 =
    "id IN (SELECT state FROM penstock_exchanges), "
    "(SELECT sum(length(bytes)) FROM penstock_mail JOIN penstock_states ON id = state WHERE name = s.name AND target = "
    "s.shard), (SELECT max(CASE WHEN s.shard < 0 THEN first.shards ELSE request.shards END) FROM penstock_states first "
    "LEFT JOIN penstock_reshards request ON state = first.id WHERE name = s.name AND shard = 0)";

// Takes, lists, reads and reshards the states in a database. It has no data, and each call opens its own session.
class PostgresStates final : public detail::StateServer {
 public:
  std::unique_ptr<detail::StateStore> take(detail::StateClaim claim) const override {
    return std::make_unique<PostgresStore>(std::move(claim));
  }

  std::vector<Entry> list(const std::string& address) const override {
    StateViewer session(address);
    if (!has_state_tables(session)) return {};
    const bool is_format_2 = has_format_2(session);
    // The query lists the former shards only while a new shard has no snapshot. Its columns are the name, the shard,
    // the number of shards, the snapshot, its bytes, the holder, whether the shard is a former one, and
    // kFactsOfFormat2.
    const Result rows = session.ask(
        "SELECT name, greatest(shard, -1 - shard), abs(shards), snapshot, (SELECT sum(length(bytes)) FROM "
        "penstock_pages WHERE state = id), " +
        present_holder() + ", shard < 0, " + (is_format_2 ? kFactsOfFormat2 : "false, 0, 0") +
        " FROM penstock_states s WHERE shard >= 0 OR name IN (SELECT name FROM penstock_states WHERE snapshot = 0) "
        "ORDER BY name, shard >= 0, 2");
    std::vector<Entry> entries;
    for (int row = 0; row < PQntuples(rows.get()); ++row) {
      const auto number = [&](int column) { return number_in_cell(rows, row, column); };
      entries.push_back({std::string(cell_of(rows, row, 0)),
                         {number(1), number(2)},
                         number(3),
                         number(4),
                         std::string(cell_of(rows, row, 5)),
                         is_format_2 ? 2U : 1U,
                         cell_of(rows, row, 7) == "t",
                         number(8),
                         number(9),
                         cell_of(rows, row, 6) == "t"});
    }
    return entries;
  }

  detail::StoredState peek(const std::string& address, const Entry& entry,
                           std::function<bool()> is_cancelled) const override {
    StateViewer session(address, std::move(is_cancelled));
    const auto index = static_cast<int>(std::size_t{entry.shard.index});
    const Result id = session.ask("SELECT id FROM penstock_states WHERE name = $1 AND shard = $2 AND snapshot > 0",
                                  {entry.name, std::to_string(entry.is_former ? -1 - index : index)});
    if (PQntuples(id.get()) == 0) throw Error(session.message("the state '" + entry.name + "' was deleted"));
    detail::StoredState state = ShardPages(number_in_cell(id, 0, 0)).read(session);
    state.shard = entry.shard;
    return state;
  }

  detail::ReshardResult reshard(const std::string& address, const detail::ReshardRequest& request) const override {
    return run_reshard(address, request);
  }
};

}  // namespace
}  // namespace penstock::postgres

extern "C" const penstock::detail::StateServer* penstock_state_server() {
  static const penstock::postgres::PostgresStates states{};
  return &states;
}
