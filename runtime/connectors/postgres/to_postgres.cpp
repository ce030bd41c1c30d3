// Implements the transactions of to_postgres(), the sink that writes structs as rows of a table. The sink's outbox
// collects the rows, and passes each batch to the TableWriter in this file.
//
// With persist(), a transaction writes a batch together with its marker, which goes to the table penstock_markers.
// After a crash, the marker tells whether the batch has arrived.
//
// Each batch comes with a Shipment, which has its marker and takes the sink's answer. The sink *refuses* a row that is
// at fault, and *postpones* one that may need a row of another sink first.
#include <array>
#include <chrono>
#include <utility>

#include "penstock/connectors/postgres.hpp"
#include "penstock/detail/mutex.hpp"
#include "runtime/connectors/postgres/row_search.hpp"
#include "runtime/formats/column_binding.hpp"
#include "runtime/formats/json/invalid_texts.hpp"
#include "runtime/formats/names.hpp"
#include "runtime/state/health_probe.hpp"

namespace penstock::postgres {
namespace {

// Lists the tables of all to_postgres() sinks in this process, so that a sink can warn if its deletions cascade to the
// table of another one. The class is thread-safe.
class LiveTargets {
 public:
  static LiveTargets& all() {
    static auto* const targets = new LiveTargets;  // the threads of sinks may outlive main()
    return *targets;
  }
  void add(const std::shared_ptr<const detail::PostgresTarget>& target) {
    const detail::MutexLock lock(mutex_);
    std::erase_if(targets_, [](const auto& old) { return old.expired(); });
    targets_.push_back(target);
  }
  std::vector<std::string> tables_at(const Address& address) {
    const detail::MutexLock lock(mutex_);
    std::vector<std::string> tables;
    for (const auto& weak : targets_) {
      if (const auto target = weak.lock(); target && target->address.text == address.text)
        tables.push_back(target->table);
    }
    return tables;
  }

 private:
  detail::Mutex mutex_;
  std::vector<std::weak_ptr<const detail::PostgresTarget>> targets_ PENSTOCK_GUARDED_BY(mutex_);
};

// Writes the batches of one sink on its own connection. It first tries a whole batch. If that fails, it describes the
// table again and searches for the bad rows. A transaction commits only if no row was refused or postponed. recover()
// and commit() block, and run on the sink's thread.
class TableWriter final : public detail::PostgresWriter {
 public:
  TableWriter(std::shared_ptr<const detail::PostgresTarget> target, const detail::Shape& row,
              const detail::Destination& sink)
      : target_(std::move(target)),
        row_(row),
        sink_(sink),
        connection_(target_->address, [&sink] { return sink.is_cancelled(); }) {}

  // Connects, and returns the last committed marker. It first ends the sink's earlier transactions, because one whose
  // connection has broken may still lock the marker. `id` is the key of the sink's row in penstock_markers, and is
  // empty if the sink uses no markers.
  std::string recover(const std::string& id) override {
    connection_.open();
    id_ = id;
    describe_table();
    end_transactions_of(id.empty() ? sink_.id_among_copies() : id);
    if (id.empty()) return "";
    markers_ = table_->schema() + ".penstock_markers";
    create_markers();
    // This statement creates the sink's row or returns its marker. The update changes nothing, but it waits for any
    // open transaction that has written the row.
    const std::array own{id_.c_str()};
    const Result found = connection_.ask(
        "INSERT INTO " + markers_ + " VALUES ($1, '') ON CONFLICT (id) DO UPDATE SET id = excluded.id RETURNING marker",
        own);
    marker_ = cell_of(found, 0, 0);
    compare_table();
    return marker_;
  }

  void commit(const void* rows, std::size_t count, std::size_t stride, detail::Shipment& shipment) override {
    try {
      begin(shipment.marker);
      write({static_cast<const char*>(rows), count, stride}, shipment);
      // The rows are locked by now. So a copy that takes over after this check writes its newer values after these.
      sink_.check_in_charge();
      connection_.run(shipment.is_accepted() ? "COMMIT" : "ROLLBACK");
    } catch (...) {
      connection_.close();  // its locks would block a repair of the table
      throw;
    }
    if (shipment.is_accepted() && !shipment.marker.empty()) marker_ = shipment.marker;
  }

  std::shared_ptr<detail::HealthProbe> make_health_probe() const override {
    return std::make_shared<detail::HealthProbe>([address = target_->address] {
      const auto end = std::chrono::steady_clock::now() + detail::HealthProbe::kLongestProbe;
      Connection(address, [end] { return std::chrono::steady_clock::now() > end; }).open();
    });
  }

 private:
  void warn_once(const std::string& text) { conversions_.warning(text)->log(); }

  // Reads the table's description again. It throws if the rows cannot be written, and warns if they could be lost.
  void describe_table() {
    auto table = std::make_unique<Table>(connection_, conversions_, *target_, row_);
    if (table_ && table->fields().size() < table_->fields().size())
      throw Error(connection_.message("the column of a member has been dropped or renamed. Put it back"));
    const BaseTable& base = table->base();
    if (!base.required_column.empty()) {
      const std::string text = connection_.message("the column " + detail::quoted_start(base.required_column) +
                                                   " is NOT NULL. Give it a default, or add a member for it");
      // If the table was fine before, a migration may be under way, so the sink waits.
      if (table_) throw Unavailable(text);
      throw Error(text);
    }
    if (base.is_unlogged)
      warn_once(
          "the table or a partition is unlogged, so a crash of the server loses its rows, and they are not written "
          "again. Use ALTER TABLE ... SET LOGGED");
    if (base.is_foreign && !id_.empty())
      warn_once(
          "the table or a partition is foreign, so its rows do not commit together with the marker, and a crash can "
          "write them twice. Connect to the server that stores them");
    if (target_->deleted.test && base.cascades_to(connection_, LiveTargets::all().tables_at(target_->address)))
      warn_once(
          "its deletions cascade to the table of another sink, and two sinks have no common order. If a deleted key "
          "comes back, its new rows there may be lost. Remove ON DELETE from the foreign key, and let that sink delete "
          "its rows");
    table_ = std::move(table);
  }

  // Warns if the marker belongs to rows that went to another table. A restore of the whole database needs no warning:
  // it replaces both tables, and then the marker tells its age. For this check, a second row in penstock_markers
  // records the OIDs of the table of markers and of the sink's table.
  void compare_table() {
    const Result known = connection_.ask(
        "WITH earlier AS (SELECT marker FROM " + markers_ + " WHERE id = $1), latest AS (INSERT INTO " + markers_ +
            " VALUES ($1, $2::regclass::oid || ':' || $3) ON CONFLICT (id) DO UPDATE SET marker = excluded.marker "
            "RETURNING marker) SELECT FROM earlier, latest WHERE earlier.marker <> latest.marker "
            "AND split_part(earlier.marker, ':', 1) = split_part(latest.marker, ':', 1)",
        std::array<const char*, 3>{(id_ + ":table").c_str(), markers_.c_str(), table_->base().oid.c_str()});
    if (PQntuples(known.get()) > 0 && !marker_.empty())
      warn_once(
          "the earlier rows went to another table, or this one has been created again or restored without "
          "penstock_markers. Rows that it lacks are not written again");
  }

  // Begins a transaction whose commit is durable, and writes the marker if there is one. If the sink has an id, the
  // transaction shows it in its application_name, so that end_transactions_of() can find the transaction.
  void begin(const std::string& marker) {
    connection_.begin(
        "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL statement_timeout = 0; "
        "SELECT pg_catalog.set_config('synchronous_commit', 'on', true) "
        "WHERE pg_catalog.current_setting('synchronous_commit') IN ('off', 'local')");
    if (!marker.empty()) replace_marker(marker);
    if (const std::string& id = sink_.id_among_copies(); marker.empty() && !id.empty())
      connection_.ask("SELECT pg_catalog.set_config('application_name', 'penstock ' || $1, true)",
                      std::array{id.c_str()});
  }

  // Writes the whole batch, or else searches for its bad rows. The outbox may omit the marker for upserts, which can
  // safely be repeated. A row with NULL in its key is appended instead, so the function then asks for a marker and
  // writes nothing.
  void write(RowWriter::Rows rows, detail::Shipment& shipment) {
    if (target_->is_of_table) shipment.is_repeated_after_restart = true;  // So a row with NULL in its key is refused.
    {
      RowWriter writer(connection_, *table_, target_->deleted, rows, shipment);
      shipment.needs_marker = writer.appends_null_key() && shipment.has_omitted_marker;
      if (shipment.needs_marker) return;
      if (writer.appends_null_key())
        warn_once(
            "a row has NULL in its key, so it is appended and replaces no row. To change that, give the index NULLS "
            "NOT DISTINCT");
      // This is the usual case: attempt() returns no error, no row was refused, and the columns still have their types.
      if (!writer.attempt(writer.remaining()) && shipment.is_accepted() && table_->has_same_types(connection_)) return;
    }
    // A migration may have changed the table, so no row is judged by the old description.
    connection_.run("ROLLBACK");
    shipment.refused.clear();
    begin(shipment.marker);
    describe_table();
    RowWriter writer(connection_, *table_, target_->deleted, rows, shipment);
    search_bad_rows(connection_, *table_, writer, shipment);
  }

  // Ends the other sessions that are in a transaction of the sink with this id.
  void end_transactions_of(const std::string& id) {
    if (id.empty()) return;
    sink_.check_in_charge();
    try {
      connection_.ask(
          "SELECT pg_catalog.pg_terminate_backend(pid) FROM pg_catalog.pg_stat_activity "
          "WHERE application_name = 'penstock ' || $1 AND pid <> pg_catalog.pg_backend_pid()",
          std::array{id.c_str()});
    } catch (const ServerError&) {  // without the permission, the next statement waits until that transaction ends
    }
  }

  void create_markers() {
    const Result exists =
        connection_.ask("SELECT pg_catalog.to_regclass($1) IS NOT NULL", std::array{markers_.c_str()});
    if (cell_of(exists, 0, 0) == "t") return;
    const std::string statement = "CREATE TABLE " + markers_ + " (id text PRIMARY KEY, marker text NOT NULL)";
    try {
      connection_.ask(statement);
    } catch (const ServerError& error) {
      if (error.is_duplicate()) return;
      throw Error(error.what() +
                  (". To write exactly once, it needs SELECT, INSERT and UPDATE on this table: " + statement));
    }
  }

  // Replacing the marker comes first in a transaction, and only one transaction can replace a given marker. So a
  // transaction that the server runs late cannot commit.
  void replace_marker(const std::string& marker) {
    const Result changed =
        connection_.ask("UPDATE " + markers_ + " SET marker = $3 WHERE id = $1 AND marker = $2 " +
                            "RETURNING pg_catalog.set_config('application_name', 'penstock ' || id, true)",
                        std::array{id_.c_str(), marker_.c_str(), marker.c_str()});
    if (PQntuples(changed.get()) == 1) return;
    throw Unavailable(connection_.message("another transaction has changed the marker"));
  }

  const std::shared_ptr<const detail::PostgresTarget> target_;
  const detail::Shape& row_;
  const detail::Destination& sink_;
  Connection connection_;
  Conversions conversions_{connection_};
  std::unique_ptr<Table> table_;
  std::string markers_;  // the name of the table of markers
  // These are the key of the sink's row in that table, and the last marker that the sink has committed.
  std::string id_;
  std::string marker_;
};

}  // namespace
}  // namespace penstock::postgres

namespace penstock::detail {

std::shared_ptr<const PostgresTarget> postgres_target(const std::string& connection, const std::string& table,
                                                      const ToPostgresOptions& options) {
  const std::string subject = "to_postgres(" + quoted_start(table) + ")";
  if (table.find("://") != std::string::npos || table.find("password=") != std::string::npos)
    throw Error("to_postgres(): the first argument is the connection, and the second is the table");
  if (table.empty() || table.find('\0') != std::string::npos) throw Error(subject + ": that is no name of a table");
  if (options.at_once && options.key.empty())
    throw Error(subject + ": at_once needs a key, because a restart would append rows twice");
  if (options.deleted.test && options.key.empty()) throw Error(subject + ": deleted needs a key, which finds the row");
  options.max_rows.at_least(1, "to_postgres(): max_rows");
  check_reconnect("to_postgres()", options.reconnect);
  postgres::Address address(subject, connection);
  address.needs_primary = true;
  return std::make_shared<PostgresTarget>(PostgresTarget{std::move(address), table, options.key, options.deleted});
}

std::shared_ptr<const PostgresTarget> postgres_target_of_table(const PostgresTarget& target, RowPredicate deleted) {
  if (target.key.empty())
    throw Error(target.address.subject + ": a table needs a key that finds its rows, as in {.key = {\"id\"}}");
  if (target.deleted.test)
    throw Error(target.address.subject +
                ": a table deletes its own rows. Remove deleted, and filter() the table instead");
  return std::make_shared<PostgresTarget>(
      PostgresTarget{target.address, target.table, target.key, std::move(deleted), true});
}

std::function<std::string(const void*)> key_as_text(const PostgresTarget& target, const Shape& row) {
  const std::vector<std::string_view> names(target.key.begin(), target.key.end());
  std::vector<MemberShape> members;
  for (std::size_t i = 0; const ColumnBinding& binding : bind_columns(row.members(), names)) {
    if (binding.column) members.push_back(row.members()[i]);
    ++i;
  }
  return [members = std::move(members)](const void* of) {
    std::string text;
    for (const MemberShape& member : members)
      write_json_leniently(member.shape(), static_cast<const char*>(of) + member.offset, text += ',');
    return text;
  };
}

std::unique_ptr<PostgresWriter> PostgresWriter::make(std::shared_ptr<const PostgresTarget> target, const Shape& row,
                                                     const std::type_info& type, const Destination& sink) {
  if (target->deleted.test && *target->deleted.row_type != type)
    throw Error(target->address.subject + ": deleted takes another type than the elements of the stream");
  postgres::LiveTargets::all().add(target);
  return std::make_unique<postgres::TableWriter>(std::move(target), row, sink);
}

}  // namespace penstock::detail
