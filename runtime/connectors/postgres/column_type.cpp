// Looks up the type of a column in PostgreSQL's catalog, and sorts it into a *family* of types that are converted
// alike. It also describes the items of an array and the attributes of a composite type.
#include "runtime/connectors/postgres/column_type.hpp"

#include <array>
#include <string_view>
#include <utility>

namespace penstock::postgres {
namespace {

// Classifies a type by `output`, the name of the function that prints it, or else by its category. The categories are
// under "pg_type" in PostgreSQL's manual.
ColumnType::Family family_of(std::string_view output, char category) {
  using enum ColumnType::Family;
  static constexpr auto kByOutput = std::to_array<std::pair<std::string_view, ColumnType::Family>>({
      {"float4out", kReal},
      {"float8out", kDouble},
      {"numeric_out", kNumeric},
      {"cash_out", kMoney},
      {"charout", kText},
      {"byteaout", kBytes},
      {"json_out", kJson},
      {"jsonb_out", kJson},
      {"date_out", kDate},
      {"timestamp_out", kTimestamp},
      {"timestamptz_out", kTimestamp},
      {"interval_out", kInterval},
      {"range_out", kBracketed},
      {"path_out", kBracketed},
      {"lseg_out", kBracketed},
      {"line_out", kBracketed},
      {"hstore_out", kObject},
      {"uuid_out", kLiteral},
      {"macaddr_out", kLiteral},
      {"macaddr8_out", kLiteral},
      {"pg_lsn_out", kLiteral},
      {"array_out", kArray},
      {"xml_out", kText},
  });
  static constexpr auto kByCategory = std::to_array<std::pair<char, ColumnType::Family>>({
      {'A', kArray},
      {'B', kBool},
      {'C', kComposite},
      {'D', kLiteral},
      {'E', kEnum},
      {'G', kLiteral},
      {'I', kLiteral},
      {'N', kInteger},
      {'P', kObject},
      {'R', kLiteral},
      {'S', kText},
      {'V', kBits},
  });
  for (const auto& [name, family] : kByOutput) {
    if (name == output) return family;
  }
  for (const auto& [letter, family] : kByCategory) {
    if (letter == category) return family;
  }
  return kUnknown;
}

}  // namespace

ColumnType describe_type(Connection& connection, Oid type, int modifier) {
  // These name the columns of the query below, in their order.
  enum Fact : std::uint8_t { kSqlName, kOutput, kCategory, kSize, kDelimiter, kBase, kBaseModifier, kItem, kRelation };
  const std::string id = std::to_string(type);
  const Result facts = connection.ask(
      "SELECT pg_catalog.format_type(t.oid, $2), p.proname, typcategory, typlen, typdelim, typbasetype, typtypmod, "
      "typelem, typrelid FROM pg_catalog.pg_type t JOIN pg_catalog.pg_proc p ON p.oid = typoutput WHERE t.oid = $1",
      std::array{id.c_str(), std::to_string(modifier).c_str()});
  if (PQntuples(facts.get()) == 0) throw Unavailable(connection.message("the type of a column has just been dropped"));
  // Only a domain has a base type, and its values are converted like those of that type.
  if (const Oid base = number_of<Oid>(facts, 0, kBase); base != 0)
    return describe_type(connection, base, number_of<int>(facts, 0, kBaseModifier));
  ColumnType described;
  described.family = family_of(cell_of(facts, 0, kOutput), cell_of(facts, 0, kCategory).front());
  described.name = cell_of(facts, 0, kSqlName);
  described.modifier = modifier;
  described.bytes = number_of<int>(facts, 0, kSize);
  described.delimiter = cell_of(facts, 0, kDelimiter).front();
  if (described.family == ColumnType::Family::kArray) {
    described.parts.push_back(describe_type(connection, number_of<Oid>(facts, 0, kItem), modifier));
  } else if (described.family == ColumnType::Family::kEnum) {
    const Result labels = connection.ask(
        "SELECT enumlabel FROM pg_catalog.pg_enum WHERE enumtypid = $1 ORDER BY enumsortorder", std::array{id.c_str()});
    described.names = first_column_of(labels);
  } else if (described.family == ColumnType::Family::kComposite) {
    const Result parts = connection.ask(
        "SELECT attname, atttypid, atttypmod FROM pg_catalog.pg_attribute "
        "WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped ORDER BY attnum",
        std::array{cell_of(facts, 0, kRelation).data()});
    described.names = first_column_of(parts);
    for (int i = 0; i < PQntuples(parts.get()); ++i)
      described.parts.push_back(describe_type(connection, number_of<Oid>(parts, i, 1), number_of<int>(parts, i, 2)));
  }
  return described;
}

}  // namespace penstock::postgres
