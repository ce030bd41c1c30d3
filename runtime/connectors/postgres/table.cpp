#include "runtime/connectors/postgres/table.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

#include "runtime/formats/names.hpp"

namespace penstock::postgres {
namespace {

constexpr const char* kTableQuery =
    "SELECT n.nspname, c.relname, c.relkind IN ('r', 'p', 'f') AND NOT c.relrowsecurity AND NOT c.relhasrules "
    "FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace "
    "WHERE c.oid = coalesce(pg_catalog.to_regclass($1), pg_catalog.to_regclass($2))";

// A trigger may fill in a column.
constexpr const char* kColumnQuery =
    "SELECT a.attname, a.atttypid, a.atttypmod, "
    "a.attnotnull AND NOT a.atthasdef AND a.attidentity = '' AND t.typdefault IS NULL AND NOT EXISTS "
    "(SELECT FROM pg_catalog.pg_trigger WHERE tgrelid = a.attrelid AND NOT tgisinternal) "
    "FROM pg_catalog.pg_attribute a JOIN pg_catalog.pg_type t ON t.oid = a.atttypid "
    "WHERE a.attrelid = $1::regclass AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum";
enum ColumnFact : std::uint8_t { kName, kType, kModifier, kIsRequired };

void add_to_list(std::string& list, const std::string& item) { list += (list.empty() ? "" : ", ") + item; }

}  // namespace

Table::Table(Connection& connection, const detail::PostgresTarget& target, const detail::Shape& row) {
  const std::string name = find(connection, target);
  const Result facts = connection.ask(kColumnQuery, std::array{name.c_str()});
  std::vector<std::string> columns(static_cast<std::size_t>(PQntuples(facts.get())));
  for (std::size_t i = 0; i < columns.size(); ++i) columns[i] = cell_of(facts, static_cast<int>(i), kName);
  fields_ = match_columns(row, columns, target.address.subject);
  check_types(connection, facts, target.address.subject);
  std::string list;
  std::string nulls;
  for (const Field& field : fields_) {
    add_to_list(list, quoted_name(columns[field.column]));
    add_to_list(nulls, "NULL");
  }
  name_and_columns_ = name + " (" + list + ")";
  choose_key(columns, target);
  // This checks the permissions and the unique index, and runs no trigger.
  connection.ask("EXPLAIN INSERT INTO " + name_and_columns_ + " OVERRIDING SYSTEM VALUE SELECT " + nulls +
                 " WHERE false" + on_conflict_);
}

std::string Table::find(Connection& connection, const detail::PostgresTarget& target) {
  const std::string whole = quoted_name(target.table);
  const std::size_t dot = target.table.find('.');
  const std::string in_schema =
      dot == std::string::npos || dot == 0 || dot + 1 == target.table.size()
          ? whole
          : quoted_name(target.table.substr(0, dot)) + "." + quoted_name(target.table.substr(dot + 1));
  const Result found = connection.ask(kTableQuery, std::array{in_schema.c_str(), whole.c_str()});
  if (PQntuples(found.get()) == 0)
    throw Error(target.address.subject + ": the table does not exist. Create it, or check its schema and letter case");
  schema_ = quoted_name(cell_of(found, 0, 0));
  takes_copy_ = cell_of(found, 0, 2) == "t";
  return schema_ + "." + quoted_name(cell_of(found, 0, 1));
}

void Table::check_types(Connection& connection, const Result& columns, const std::string& subject) {
  for (int column = 0; column < PQntuples(columns.get()); ++column) {
    const auto fact = [&](ColumnFact which) { return cell_of(columns, column, which); };
    const std::string title = subject + ": the column " + detail::quoted_start(fact(kName));
    const auto field = std::ranges::find(fields_, static_cast<std::size_t>(column), &Field::column);
    if (field == fields_.end()) {
      if (fact(kIsRequired) == "t") throw Error(title + " is NOT NULL. Give it a default, or add a member for it");
      continue;
    }
    Conversions(connection)
        .for_writing(*field, number_of<Oid>(columns, column, kType), number_of<int>(columns, column, kModifier),
                     std::string(fact(kName)));
  }
}

void Table::choose_key(const std::vector<std::string>& columns, const detail::PostgresTarget& target) {
  std::string key;
  for (const std::string& name : target.key) {
    auto field = fields_.end();
    for (const detail::Likeness likeness : detail::kLikenesses) {
      const auto is_it = [&](const Field& each) { return detail::is_same_name(columns[each.column], name, likeness); };
      if (field == fields_.end()) field = std::ranges::find_if(fields_, is_it);
    }
    if (field == fields_.end())
      throw Error(target.address.subject + ": the key has " + detail::quoted_start(name) +
                  ", but no member has that name");
    key_.push_back(static_cast<std::size_t>(field - fields_.begin()));
    add_to_list(key, quoted_name(columns[field->column]));
  }
  std::string changes;
  for (std::size_t i = 0; i < fields_.size(); ++i) {
    const std::string column = quoted_name(columns[fields_[i].column]);
    if (std::ranges::find(key_, i) == key_.end()) add_to_list(changes, (column + " = excluded.").append(column));
  }
  if (!key.empty())
    on_conflict_ = " ON CONFLICT (" + key + ") DO " + (changes.empty() ? "NOTHING" : "UPDATE SET " + changes);
}

std::string Table::insert_statement(std::size_t rows) const {
  std::string text = "INSERT INTO " + name_and_columns_ + " OVERRIDING SYSTEM VALUE VALUES ";
  for (std::size_t i = 0; i < rows * fields_.size(); ++i)
    text.append(i == 0 ? "($" : i % fields_.size() == 0 ? "),($" : ",$").append(std::to_string(i + 1));
  return text + ")" + on_conflict_;
}

}  // namespace penstock::postgres
