// Looks up the table of a to_postgres() on the server, matches its columns with the members of the user's struct, and
// builds the INSERT and DELETE statements. So a wrong setup is found before any row is sent.
#include "runtime/connectors/postgres/table.hpp"

#include <algorithm>
#include <array>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "runtime/formats/column_binding.hpp"
#include "runtime/formats/names.hpp"

namespace penstock::postgres {
namespace {

// This query returns the table's schema and name, whether COPY can write to it, and whether it is a view without rules
// for writing.
constexpr const char* kTableQuery =
    "SELECT n.nspname, c.relname, c.relkind IN ('r', 'p', 'f') AND NOT c.relrowsecurity AND NOT c.relhasrules, "
    "c.relkind = 'v' AND NOT EXISTS (SELECT FROM pg_catalog.pg_rewrite WHERE ev_class = c.oid AND ev_type <> '1') "
    "FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace "
    "WHERE c.oid = coalesce(pg_catalog.to_regclass($1), pg_catalog.to_regclass($2))";

// This query returns the name, the type and the type's modifier (such as a precision) of each column.
constexpr const char* kColumnQuery =
    "SELECT attname, atttypid, atttypmod FROM pg_catalog.pg_attribute "
    "WHERE attrelid = $1::regclass AND attnum > 0 AND NOT attisdropped ORDER BY attnum";

// Joins the types and modifiers from kColumnQuery into one text, which changes when a migration changes a type.
std::string types_in(const Result& columns) {
  std::string types;
  for (int i = 0; i < PQntuples(columns.get()); ++i)
    types.append(cell_of(columns, i, 1)).append(" ").append(cell_of(columns, i, 2)).append(",");
  return types;
}

void add_to_list(std::string& list, const std::string& item) { list += (list.empty() ? "" : ", ") + item; }

// The option `deleted` may name a member such as `is_deleted`, which needs no column. This function returns that member
// if it has no column, and otherwise null. If the option is a function, its member is unknown, so the first member
// without a column counts.
const detail::MemberShape* mark_of_deletion(const detail::RowPredicate& deleted, const detail::Shape& row,
                                            const std::vector<std::string>& columns) {
  if (!deleted.test) return nullptr;
  const auto members = row.members();
  const auto bindings = detail::bind_columns(members, std::vector<std::string_view>(columns.begin(), columns.end()));
  for (std::size_t i = 0; i < members.size(); ++i) {
    if (!bindings[i].column && (deleted.offset < 0 || deleted.offset == members[i].offset)) return &members[i];
  }
  return nullptr;
}

// Returns the cast with which a DELETE compares a key. A key must be rounded as it was when its row was written. A text
// must not be truncated, which would find another row.
std::string cast_for_key(const ColumnType& type) {
  using enum ColumnType::Family;
  const ColumnType::Family family = type.family == kArray ? type.parts.front().family : type.family;
  return family == kText || family == kBits || (type.modifier < 0 && family != kComposite && family != kEnum)
             ? ""
             : "::" + type.name;
}

}  // namespace

Table::Table(Connection& connection, Conversions& conversions, const detail::PostgresTarget& target,
             const detail::Shape& row)
    : deletes_(target.deleted.test) {
  find(connection, target);
  const Result facts = connection.ask(kColumnQuery, std::array{name_.c_str()});
  types_ = types_in(facts);
  const std::vector<std::string> all = first_column_of(facts);
  const detail::MemberShape* const mark = mark_of_deletion(target.deleted, row, all);
  fields_ = match_columns(row, all, target.address.subject, mark);
  // A negative offset means that `deleted` is a function. The omitted member is then only a guess, so the user is told.
  if (mark != nullptr && target.deleted.offset < 0) {
    conversions
        .warning("the member " + detail::quoted_start(mark->name) + " has no column, so it is not written. " +
                 "If it only marks deletions, pass a pointer to a member as deleted")
        ->log();
  }
  for (Field& field : fields_) {
    const auto at = static_cast<int>(field.column);
    const std::string& column = columns_.emplace_back(all[field.column]);
    casts_.push_back(cast_for_key(
        conversions.for_writing(field, number_of<Oid>(facts, at, 1), number_of<int>(facts, at, 2), column)));
    add_to_list(list_, quoted_name(column));
  }
  choose_key(target);
  check_statements(connection);
  base_ = is_view_ ? BaseTable::behind_view(connection, name_, columns_, list_)
                   : BaseTable::describe(connection, name_, columns_);
  key_matches_null_ = !key_.empty() && base_.matches_null(connection, key_);
}

bool Table::has_same_types(Connection& connection) const {
  return types_in(connection.ask(kColumnQuery, std::array{name_.c_str()})) == types_;
}

void Table::check_statements(Connection& connection) const {
  // EXPLAIN checks a statement without running it.
  std::string nulls;
  for (std::size_t i = 0; i < fields_.size(); ++i) add_to_list(nulls, "NULL");
  connection.ask("EXPLAIN INSERT INTO " + name_ + " (" + list_ + ") OVERRIDING SYSTEM VALUE SELECT " + nulls +
                 " WHERE false" + on_conflict_);
  if (deletes_) connection.ask("EXPLAIN " + delete_statement(1), std::vector<const char*>(key_.size()));
}

// Finds the table on the server, and notes its name and kind. A name such as "a.b" means the table b in the schema a,
// or else a table with a dot in its name.
void Table::find(Connection& connection, const detail::PostgresTarget& target) {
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
  is_view_ = cell_of(found, 0, 3) == "t";
  name_ = schema_ + "." + quoted_name(cell_of(found, 0, 1));
}

// Finds the columns that the option `key` names, and builds the ON CONFLICT clause that makes an INSERT an upsert.
void Table::choose_key(const detail::PostgresTarget& target) {
  std::string key;
  for (const std::string& name : target.key) {
    auto column = columns_.end();
    // An exact name is preferred to one that differs in case or punctuation.
    for (const detail::Likeness likeness : detail::kLikenesses) {
      const auto is_it = [&](const std::string& each) { return detail::is_same_name(each, name, likeness); };
      if (column == columns_.end()) column = std::ranges::find_if(columns_, is_it);
    }
    if (column == columns_.end())
      throw Error(target.address.subject + ": the key has " + detail::quoted_start(name) +
                  ", but no member has that name");
    key_.push_back(static_cast<std::size_t>(column - columns_.begin()));
    add_to_list(key, quoted_name(*column));
  }
  std::string changes;
  for (std::size_t i = 0; i < fields_.size(); ++i) {
    const std::string column = quoted_name(columns_[i]);
    if (std::ranges::find(key_, i) == key_.end()) add_to_list(changes, (column + " = excluded.").append(column));
  }
  if (!key.empty())
    on_conflict_ = " ON CONFLICT (" + key + ") DO " + (changes.empty() ? "NOTHING" : "UPDATE SET " + changes);
}

std::string Table::insert_statement(std::size_t rows) const {
  std::string text = "INSERT INTO " + name_ + " (" + list_ + ") OVERRIDING SYSTEM VALUE VALUES ";
  for (std::size_t i = 0; i < rows * fields_.size(); ++i)
    text.append(i == 0 ? "($" : i % fields_.size() == 0 ? "),($" : ",$").append(std::to_string(i + 1));
  return text + ")" + on_conflict_;
}

// For two rows and the key (a, b), the condition is `(a = $1) AND (b = $2) OR (a = $3) AND (b = $4)`.
std::string Table::delete_statement(std::size_t rows) const {
  std::string text = "DELETE FROM " + name_;
  for (std::size_t i = 0; i < rows * key_.size(); ++i) {
    const std::size_t field = key_[i % key_.size()];
    const std::string column = quoted_name(columns_[field]);
    const std::string value = "$" + std::to_string(i + 1);
    const char* const joint = i % key_.size() == 0 ? " OR (" : " AND (";
    absl::StrAppend(&text, i == 0 ? " WHERE (" : joint, column, casts_[field], " = ", value, casts_[field]);
    if (key_matches_null_) absl::StrAppend(&text, " OR ", column, " IS NULL AND ", value, " IS NULL");
    text += ')';
  }
  return text;
}

}  // namespace penstock::postgres
