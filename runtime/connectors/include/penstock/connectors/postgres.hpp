// to_postgres(connection, table, options) and from_postgres<T>(connection, query, options): write and read PostgreSQL.
//
//   in     -a-b----c---|
//   table  ------[ab]---[c]      to_postgres() with persist(): after each snapshot
//   out    -a-b-c------b---      from_postgres() with refresh: all rows, and then those that have changed
//
// Link the program with penstock::postgres. Members match columns by name, as in CSV. formats.hpp lists their types. An empty
// std::optional is NULL. A std::string can be bytea. Lists are arrays or JSON, structs are composite types or JSON, and maps are
// JSON. Durations can be intervals, and enums match labels by name. A timestamp without a time zone is in UTC. The first value of
// a column that is rounded causes a warning.
//
// to_postgres() appends with COPY. With a key, it upserts and can delete. It writes batches, and columns without a member get their
// defaults. With persist() (persist.hpp), each row arrives exactly once, after its snapshot. For that, the sink creates the table
// penstock_markers in the schema of `table`. With at_once or without persist(), rows arrive at once, and at least once. An outage makes the rows
// wait. transactional_sink.hpp has the details.
//
// The sink also takes a table (table.hpp), whose rows it upserts and deletes. That needs options.key.
//
// from_postgres() reads a result piece by piece. The query has the time zone and the other settings that it has in psql. After an
// outage or a restart, the source continues in one of these ways:
// - With options.position, it reads the new rows with an equal or greater value. New rows wait for the open transactions that have
//   written to the tables of the query, because these may commit lower values. It stops with WrongResult if the query has changed or
//   has a LIMIT, or if it can tell that the table was replaced or that a row has appeared before the position.
// - With only options.refresh, it emits rows again. That does no harm in look_up(), which also drops the rows that are gone.
// - Otherwise it skips the rows that it has emitted, and fails if these have changed. It does not emit a complete result again,
//   unless it only fills the table of a look_up(). A finite job stops with WrongResult if that result has changed.
//
// Parameters:
// - connection: "postgresql://user@host/database" or "host=... dbname=...". Variables such as PGPASSWORD and ~/.pgpass apply.
// - table: "name" or "schema.name", in the exact spelling and without quotes.
// - query: one SELECT statement.
// - options: see ToPostgresOptions and FromPostgresOptions.
//
// Errors: both throw Error for invalid options. A refused login, or a missing table, column or permission, is one Error when
// the stream starts. It goes to the graph's error handler and the next drain(). The source stops then, and the sink stops all
// sources. A row that the server refuses, or that does not fit T, fails alone under the node's ErrorPolicy. Of several rows with
// one key in a batch, the server sees only the last good one. No message has the password.
//
// Thread safety: each node has a thread for its connection, so it does not block the loop. emit() blocks while the outbox is full.
//
// Example:
//
//   const auto devices = penstock::from_postgres<Device>(db, "select * from devices", {.refresh = 5s});
//   devices.pipe(penstock::to_postgres(db, "copy_of_devices", {.key = {"device"}}));
#pragma once

#include <cstddef>
#include <exception>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "penstock/change.hpp"
#include "penstock/connectors/detail/postgres_rows.hpp"
#include "penstock/connectors/detail/row_predicate.hpp"
#include "penstock/detail/qt_check.hpp"
#include "penstock/reconnect.hpp"
#include "penstock/sources/from_coroutine.hpp"
#include "penstock/transactional_sink.hpp"

namespace penstock {

// Options of to_postgres().
struct ToPostgresOptions {
  // The columns of a primary key or a unique index. A row then replaces the one with its key. Default: none, which
  // appends.
  std::vector<std::string> key = {};
  // Sends upserts without waiting for a snapshot. A restart sends those since the last snapshot again. Needs a key.
  // Default: false.
  bool at_once = false;
  // The size of the outbox: see OutboxOptions. Default: 100,000.
  Size max_rows = 100'000;
  // The pauses between attempts to connect. Default: 100 ms up to 10 s.
  ReconnectOptions reconnect = {};
  // A pointer to a member, or a function of const T&. If it is true, the element deletes the row with its key. That
  // member needs no column. A function runs on the sink's thread, possibly several times for an element. Needs a key.
  // Default: none.
  detail::RowPredicate deleted = {};
};

// Options of from_postgres().
struct FromPostgresOptions {
  // Repeats the query after this pause, and emits the rows that are new or have changed. Default: 0, which ends after
  // one result.
  Interval refresh = {};
  // A column of the result whose values grow and are never NULL. The rows are emitted in its order. Default: none.
  std::string position = {};
  // The most rows that refresh remembers, or with a position, the most rows with one value. Default: 10 million.
  Size max_rows = 10'000'000;
  // The pauses between attempts to connect. Default: 100 ms up to 10 s.
  ReconnectOptions reconnect = {};
  // The loop that the source runs on. Default: the loop of the graph.
  LoopRef loop = {};
};

namespace detail {

// The sink of to_postgres(). It passes each transaction of the outbox to a PostgresWriter, together with a Shape that
// describes the members of T. So only this small class is compiled for each type of row. recover() and commit() run on
// the sink's thread. T may be a Change, which begins with its row.
template <class T>
class PostgresSink final : public TransactionalSink<T> {
 public:
  explicit PostgresSink(std::shared_ptr<const PostgresTarget> target)
      : TransactionalSink<T>("to_postgres"),
        writer_(PostgresWriter::make(
            std::move(target), shape_of<typename RowOfChange<T>::type, ShapeUse::kWriteNames>(), typeid(T), *this)) {
    this->set_health_probe(writer_->make_health_probe());
  }

  std::string recover(const std::string& id) override { return writer_->recover(id); }
  void commit(Transaction<T>& transaction) override {
    writer_->commit(transaction.rows().data(), transaction.rows().size(), sizeof(T), transaction.shipment());
  }

 private:
  const std::unique_ptr<PostgresWriter> writer_;
};

// This is the coroutine of from_postgres(). It emits the rows that a PostgresReader provides. The source is *caught up*
// while it has emitted the whole result and waits to repeat the query.
template <class T>
asio::awaitable<void> emit_postgres_rows(Emitter<T> out, std::shared_ptr<PostgresSource> source) {
  out.set_caught_up(false);
  const auto reader = PostgresReader::make(source, shape_of<T, ShapeUse::kRead>(), out.node());
  for (;;) {
    const PostgresReader::Step step = co_await reader->next();
    for (std::size_t i = 0; i < step.rows; ++i) {
      T row{};
      if (reader->take(i, std::addressof(row))) co_await out.emit(std::move(row));
    }
    reader->finish_step();
    if (step.is_end) co_return;
    out.set_caught_up(step.is_caught_up);
    if (step.pause > Duration::zero()) co_await out.pause(step.pause);
    if (step.is_caught_up) out.set_caught_up(false);
  }
}

}  // namespace detail

// The result of to_postgres(), for pipe().
class ToPostgres {
 public:
  ToPostgres(const std::string& connection, const std::string& table, const ToPostgresOptions& options)
      : target_(detail::postgres_target(connection, table, options)),
        outbox_{.max_rows = options.max_rows,
                .idempotent = !options.key.empty(),
                .at_once = options.at_once,
                .reconnect = options.reconnect,
                .avoids_repeats = static_cast<bool>(options.deleted.test)} {}

  // Attaches the sink to a stream.
  template <class T>
  Sink operator()(const Stream<T>& stream) const {
    static_assert(std::is_same_v<typename detail::RowOfChange<T>::type, T>,
                  "to_postgres() takes changes only as a table: call table(key) before it");
    detail::check_postgres_row<T>();
    return stream.pipe(transactional(std::make_shared<detail::PostgresSink<T>>(target_), outbox_));
  }

  // Attaches the sink to a table. Throws Error if the options have no key, or have `deleted` or at_once.
  template <class K, class Row>
  Sink operator()(const Table<K, Row>& table) const {
    detail::check_postgres_row<Row>();
    if (outbox_.at_once)
      throw Error("to_postgres(): a crash could leave rows in the database that the table lacks. Remove at_once");
    // Of the kinds that a table emits, only an upsert is 0. `kind` lies after the row, so no member of the row is left out.
    detail::RowPredicate deleted(&Change<Row>::kind);
    const auto target = detail::postgres_target_of_table(*target_, std::move(deleted));
    auto key_of = detail::key_as_text(*target, detail::shape_of<Row, detail::ShapeUse::kWriteNames>());
    const auto changes =
        table.changes_for([key_of = std::move(key_of)](const Row& row) { return key_of(std::addressof(row)); });
    OutboxOptions outbox = outbox_;
    outbox.avoids_repeats = true;
    return changes.pipe(transactional(std::make_shared<detail::PostgresSink<Change<Row>>>(target), outbox));
  }

 private:
  std::shared_ptr<const detail::PostgresTarget> target_;
  OutboxOptions outbox_;
};

// Returns a sink for pipe() that writes each struct as a row of the table. Throws Error for invalid options.
inline ToPostgres to_postgres(const std::string& connection, const std::string& table,
                              const ToPostgresOptions& options = {}) {
  return {connection, table, options};
}

// Returns a source that emits each row of the result as a struct. Throws Error for invalid options.
template <class T>
Source<T> from_postgres(const std::string& connection, const std::string& query,
                        const FromPostgresOptions& options = {}) {
  detail::check_postgres_row<T>();
  const auto source = detail::postgres_source(connection, query, options);
  return from_coroutine<T>([source](Emitter<T> out) { return detail::emit_postgres_rows(out, source); },
                           detail::postgres_node_options(source));
}

}  // namespace penstock
