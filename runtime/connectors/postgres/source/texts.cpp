// Gets the values of a result of from_postgres() as UTF-8 texts of a fixed form, whatever the settings of the session
// and the encoding of the database are.
#include "runtime/connectors/postgres/source/texts.hpp"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "absl/strings/escaping.h"

namespace penstock::postgres {
namespace {

// Lets the server convert the texts to UTF-8. After an error, it halves them to find those that cannot be converted,
// which keep their bytes.
void convert_to_utf8(Connection& connection, std::span<std::string* const> texts) {
  std::string list;
  for (const std::string* text : texts) list.append(list.empty() ? "" : ",").append(absl::BytesToHexString(*text));
  try {
    const Result result =
        connection.ask("SELECT convert(decode(unnest(string_to_array($1, ',')), 'hex'), getdatabaseencoding(), 'UTF8')",
                       std::array{list.c_str()}, /*wants_binary=*/true);
    for (std::size_t i = 0; i < texts.size(); ++i) *texts[i] = cell_of(result, static_cast<int>(i), 0);
  } catch (const ServerError& error) {
    // The codes of class 22 mean invalid data. fetch_texts() has set the savepoint.
    if (!error.code().starts_with("22")) throw;
    connection.run("ROLLBACK TO texts");
    if (texts.size() == 1) return;
    convert_to_utf8(connection, texts.first(texts.size() / 2));
    convert_to_utf8(connection, texts.subspan(texts.size() / 2));
  }
}

}  // namespace

std::vector<Cells> cells_of(const Result& result) {
  std::vector<Cells> rows;
  for (int row = 0; row < PQntuples(result.get()); ++row) {
    Cells& cells = rows.emplace_back(static_cast<std::size_t>(PQnfields(result.get())));
    for (int column = 0; std::cmp_less(column, cells.size()); ++column) {
      if (PQgetisnull(result.get(), row, column) == 0)
        cells[static_cast<std::size_t>(column)].emplace(cell_of(result, row, column));
    }
  }
  return rows;
}

TextSwitch text_switch_for(Connection& connection, TextNeeds needs) {
  // The query lists each setting with the value that the source needs, and a pattern for the values that are good
  // enough. It switches only the settings that do not match. An empty pattern matches any value.
  const std::array<const char*, 2> patterns{needs.has_local_days ? "" : "^(Etc/)?(UTC|GMT)$",
                                            needs.parses_intervals ? "^postgres$" : ""};
  const Result result = connection.ask(R"(
    SELECT string_agg(format(setter, name, needed), ' || '), string_agg(format(setter, name, current_setting(name)), ' || ')
    FROM (VALUES ('timezone', 'UTC', $1), ('intervalstyle', 'postgres', $2), ('datestyle', 'ISO', '^ISO'),
                 ('bytea_output', 'hex', 'hex'),
                 ('extra_float_digits', '3', CASE WHEN current_setting('server_version_num')::int < 120000 THEN '^3' ELSE '^[123]' END)
         ) AS settings(name, needed, sufficient), (VALUES ('pg_catalog.set_config(%L, %L, true)')) AS setters(setter)
    WHERE current_setting(name) !~ sufficient)",
                                       patterns);
  return {std::string(cell_of(result, 0, 0)), std::string(cell_of(result, 0, 1))};
}

bool has_utf8_database(Connection& connection) {
  return cell_of(connection.ask("SHOW server_encoding"), 0, 0) == "UTF8";
}

// The texts of a database in another encoding are fetched as bytes, and converted afterwards. If the server converted
// them during FETCH, one bad byte would end the cursor.
std::vector<Cells> fetch_texts(Connection& connection, bool is_utf8_database, int count) {
  const std::string fetch = "FETCH " + std::to_string(count) + " FROM result";
  if (is_utf8_database) return cells_of(connection.ask(fetch));
  connection.run("SET LOCAL client_encoding = SQL_ASCII");
  std::vector<Cells> rows = cells_of(connection.ask(fetch));
  std::vector<std::string*> texts;
  for (Cells& cells : rows) {
    for (Cell& cell : cells) {
      // Plain ASCII needs no conversion.
      if (cell && std::ranges::any_of(*cell, [](char c) { return static_cast<unsigned char>(c) >= 0x80; }))
        texts.push_back(&*cell);
    }
  }
  connection.run("SET LOCAL client_encoding = UTF8; SAVEPOINT texts");
  if (!texts.empty()) convert_to_utf8(connection, texts);
  connection.run("RELEASE texts");
  return rows;
}

}  // namespace penstock::postgres
