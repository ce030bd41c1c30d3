// Asks PostgreSQL's catalog about the table that stores the rows of to_postgres(). The sink needs the answers for its
// warnings, and to decide whether a refused row is at fault or must wait until the table is repaired. A *field* is a
// member of the user's struct together with its column.
#include "runtime/connectors/postgres/base_table.hpp"

#include <algorithm>
#include <array>

#include "penstock/formats/json.hpp"

namespace penstock::postgres {
namespace {

// This query gets the facts for describe(). The queries here take lists of columns as JSON. No column counts as
// required if the table has a trigger, because that may fill it in.
// $1 is the table, $2 has the columns that the sink fills, and `tree` is the table with its partitions.
constexpr const char* kBaseQuery = R"(
  WITH tree AS (SELECT * FROM pg_class WHERE oid IN (SELECT $1::regclass UNION SELECT relid FROM pg_partition_tree($1::regclass)))
  SELECT $1::regclass::oid, (
    SELECT min(attname::text) FROM pg_attribute JOIN pg_type t ON t.oid = atttypid
    WHERE attrelid = $1::regclass AND attnum > 0 AND NOT $2::jsonb ? attname
      AND attnotnull AND NOT atthasdef AND attidentity = '' AND typdefault IS NULL
      AND NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid IN (SELECT oid FROM tree) AND NOT tgisinternal)),
    bool_or(relpersistence = 'u' AND relkind = 'r'), bool_or(relkind = 'f'),
    EXISTS (SELECT FROM pg_constraint WHERE conrelid IN (SELECT oid FROM tree) AND confrelid IN (SELECT oid FROM tree))
  FROM tree)";

// This query finds the table behind a view in the plan of an INSERT, which has an expression for each column of that
// table.
// $1 is that plan. Each row of the result has a column, its table, and the number of the field that fills it, if any.
constexpr const char* kViewQuery = R"(
  SELECT attname, attrelid::regclass, substring(expression FROM 'given\.field_(\d+)')
  FROM (SELECT $1::json -> 0 -> 'Plan' AS plan WHERE json_array_length($1::json) = 1) AS one,
    json_array_elements(plan -> 'Plans') input,
    json_array_elements_text(input -> 'Output') WITH ORDINALITY AS output (expression, number),
    pg_attribute JOIN pg_class c ON c.oid = attrelid JOIN pg_namespace n ON n.oid = relnamespace
  WHERE plan ->> 'Operation' = 'Insert' AND input ->> 'Parent Relationship' IN ('Outer', 'Member')
    AND nspname = plan ->> 'Schema' AND relname = plan ->> 'Relation Name' AND has_schema_privilege(n.oid, 'USAGE')
    AND attnum = number AND expression NOT LIKE 'NULL::%')";

// This query serves matches_null(). It reads indnullsnotdistinct through JSON, because servers before version 15 lack
// that column.
constexpr const char* kNullKeyQuery = R"(
  SELECT EXISTS (SELECT FROM pg_index i, LATERAL (SELECT jsonb_agg(attname) AS names FROM pg_attribute
      WHERE attrelid = indrelid AND attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1])) AS key
    WHERE indrelid = $1 AND indpred IS NULL AND indexprs IS NULL AND to_jsonb(i) ->> 'indnullsnotdistinct' = 'true'
      AND names @> $2::jsonb AND names <@ $2::jsonb))";

// This query is true if no value of a row reaches the columns of a violated constraint: directly, as a generated value,
// or through a trigger.
// $1 is the table, and $2 has the columns that the sink fills. $3 to $6 are the schema, the table, the column and the
// constraint that the error names. `tgtype & 3 = 3` selects the triggers that run before each row.
constexpr const char* kConstraintQuery = R"(
  SELECT bool_and(NOT $2::jsonb ? attname AND attgenerated = '' AND NOT EXISTS (
    SELECT FROM pg_trigger t JOIN pg_proc p ON p.oid = tgfoid
    WHERE tgrelid = c.oid AND tgtype & 3 = 3 AND strpos(lower(prosrc || pg_get_triggerdef(t.oid)), lower(attname)) > 0))
  FROM pg_attribute JOIN pg_class c ON c.oid = attrelid JOIN pg_namespace n ON n.oid = relnamespace
  WHERE nspname = $3 AND relname = $4 AND (c.oid = $1 OR c.oid IN (SELECT relid FROM pg_partition_tree($1::oid)))
    AND (attname = $5 OR attnum IN (
      SELECT unnest(conkey) FROM pg_constraint WHERE conrelid = c.oid AND conname = $6 AND contype <> 'x' AND 0 <> ALL (conkey)
      UNION SELECT unnest(indkey::int2[]) FROM pg_index JOIN pg_class i ON i.oid = indexrelid
      WHERE indrelid = c.oid AND i.relname = $6 AND indpred IS NULL AND indexprs IS NULL)))";

// This query is true if a sequence has outgrown the column that it fills.
constexpr const char* kOverflowQuery = R"(
  SELECT bool_or(CASE WHEN has_sequence_privilege(seqrelid, 'USAGE, SELECT')
                 THEN pg_sequence_last_value(seqrelid) >= 2 ^ (8 * attlen - 1) END)
  FROM pg_attribute JOIN pg_attrdef d ON adrelid = attrelid AND adnum = attnum
    JOIN pg_depend ON classid = 'pg_attrdef'::regclass AND objid = d.oid JOIN pg_sequence ON seqrelid = refobjid
  WHERE attrelid = $1 AND NOT $2::jsonb ? attname AND attlen IN (2, 4))";

// This query returns the first column by which a table is partitioned, its type, and the lower bounds of the partitions
// if they are single values.
constexpr const char* kPartitionQuery = R"sql(
  SELECT attname, format_type(atttypid, -1), (
    SELECT string_agg('(' || bound || ')::' || format_type(atttypid, -1), ', ')
    FROM pg_inherits JOIN pg_class part ON part.oid = inhrelid,
      substring(pg_get_expr(part.relpartbound, part.oid) FROM '^FOR VALUES FROM \((''[^'']*''|[0-9.]+)\) TO') AS bound
    WHERE inhparent = c.oid HAVING count(bound) = count(*))
  FROM pg_partitioned_table JOIN pg_attribute ON attrelid = partrelid AND attnum = partattrs[0]
    JOIN pg_class c ON c.oid = partrelid
  WHERE c.relname = $2 AND c.oid IN (SELECT relid FROM pg_partition_tree($1::oid)))sql";

// This query serves cascades_to(). It looks for a foreign key with ON DELETE CASCADE, SET NULL or SET DEFAULT.
constexpr const char* kCascadeQuery = R"(
  SELECT EXISTS (SELECT FROM pg_constraint JOIN pg_class c ON c.oid = conrelid JOIN pg_namespace n ON n.oid = relnamespace
    WHERE confrelid = $1 AND conrelid <> $1 AND confdeltype IN ('c', 'n', 'd')
      AND ($2::jsonb ? (nspname || '.' || relname) OR ($2::jsonb ? relname AND pg_table_is_visible(c.oid)))))";

template <class... Texts>
bool is_true(Connection& connection, const std::string& query, const Texts&... parameters) {
  return cell_of(connection.ask(query, std::array{parameters.c_str()...}), 0, 0) == "t";
}

// Returns whether the row's partition key is NULL, or lies before the oldest partition. Nobody is going to create a
// partition for such a row, so the row is at fault.
bool precedes_partitions(Connection& connection, const BaseTable& table, const ServerError& error,
                         BaseTable::ValueOf value_of) {
  const Result key =
      connection.ask(kPartitionQuery, std::array{table.oid.c_str(), error.field(PG_DIAG_TABLE_NAME).c_str()});
  if (PQntuples(key.get()) != 1) return false;
  const auto column = std::ranges::find(table.columns, cell_of(key, 0, 0));
  if (column == table.columns.end()) return false;
  const std::optional<std::string> value = value_of(static_cast<std::size_t>(column - table.columns.begin()));
  if (!value) return true;
  const std::string type(cell_of(key, 0, 1));
  // `bounds` is empty unless each partition has a single lower bound. Without bounds, the row is not blamed.
  const std::string bounds(cell_of(key, 0, 2));
  return !bounds.empty() && is_true(connection, "SELECT $1::" + type + " < least(" + bounds + ")", *value);
}

}  // namespace

BaseTable BaseTable::describe(Connection& connection, const std::string& name, const std::vector<std::string>& filled) {
  const Result facts = connection.ask(kBaseQuery, std::array{name.c_str(), to_json(filled).c_str()});
  return {.oid = std::string(cell_of(facts, 0, 0)),
          .columns = filled,
          .required_column = std::string(cell_of(facts, 0, 1)),
          .is_unlogged = cell_of(facts, 0, 2) == "t",
          .is_foreign = cell_of(facts, 0, 3) == "t",
          .refers_to_itself = cell_of(facts, 0, 4) == "t"};
}

// Lets the server plan an INSERT into the view, without running it. The inserted values are named field_0, field_1 and
// so on, so the plan shows which column of which table each of them reaches.
BaseTable BaseTable::behind_view(Connection& connection, const std::string& view,
                                 const std::vector<std::string>& filled, const std::string& list) {
  std::string aliases;
  for (std::size_t i = 0; i < filled.size(); ++i) aliases += (i == 0 ? "field_" : ", field_") + std::to_string(i);
  const Result plan =
      connection.ask("EXPLAIN (VERBOSE, FORMAT JSON) WITH given (" + aliases + ") AS MATERIALIZED (SELECT " + list +
                     " FROM json_populate_record(NULL::" + view + ", '{}')) INSERT INTO " + view + " (" + list +
                     ") OVERRIDING SYSTEM VALUE SELECT * FROM given");
  const Result found = connection.ask(kViewQuery, std::array{cell_of(plan, 0, 0).data()});
  const std::vector<std::string> with_value = first_column_of(found);
  if (with_value.empty()) return describe(connection, view, filled);
  BaseTable base = describe(connection, std::string(cell_of(found, 0, 1)), with_value);
  // Map each field to its column in the base table. A field that reaches none keeps an empty name.
  base.columns.assign(filled.size(), "");
  for (int i = 0; i < PQntuples(found.get()); ++i) {
    const auto field = number_of<std::size_t>(found, i, 2);
    if (!cell_of(found, i, 2).empty() && field < filled.size()) base.columns[field] = cell_of(found, i, 0);
  }
  return base;
}

bool BaseTable::matches_null(Connection& connection, const std::vector<std::size_t>& key) const {
  std::vector<std::string> names(key.size());
  std::ranges::transform(key, names.begin(), [this](std::size_t field) { return columns[field]; });
  return is_true(connection, kNullKeyQuery, oid, to_json(names));
}

bool BaseTable::cascades_to(Connection& connection, const std::vector<std::string>& names) const {
  return is_true(connection, kCascadeQuery, oid, to_json(names));
}

// The SQLSTATE 2200H means that a sequence is exhausted, 22003 that a number is out of range, and the class 23 that a
// constraint is violated. An error in ExecFindPartition means that the table has no partition for the row.
void BaseTable::check_own_fault(Connection& connection, const ServerError& error, ValueOf value_of) const {
  const std::string code = error.code();
  std::string advice;
  if (code == "2200H" || (code == "22003" && is_true(connection, kOverflowQuery, oid, to_json(columns)))) {
    advice = "Give the sequence and its column a larger range";
  } else if (error.field(PG_DIAG_SOURCE_FUNCTION) == "ExecFindPartition") {
    if (!precedes_partitions(connection, *this, error, value_of))
      advice = "Create that partition, or a default partition";
  } else if (code.starts_with("23") &&
             is_true(connection, kConstraintQuery, oid, to_json(columns), error.field(PG_DIAG_SCHEMA_NAME),
                     error.field(PG_DIAG_TABLE_NAME), error.field(PG_DIAG_COLUMN_NAME),
                     error.field(PG_DIAG_CONSTRAINT_NAME))) {
    advice = "No member gives this value, so change the default of its column";
  }
  const std::string text = error.what();
  if (!advice.empty()) throw Unavailable(text + (text.ends_with('.') ? " " : ". ") + advice);
}

}  // namespace penstock::postgres
