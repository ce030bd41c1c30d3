// Describes the type of a PostgreSQL column, as the server's catalog has it. to_postgres() and from_postgres() need
// that to convert between a column and a member of the user's struct (conversion.hpp). For example, a std::vector is
// written differently to an integer[] than to a jsonb column.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "runtime/connectors/postgres/connection.hpp"

namespace penstock::postgres {

// Describes one type, including the types of its items or attributes. Types that are converted alike have the same
// family. A domain is described as its base type.
struct ColumnType {
  enum class Family : std::uint8_t {
    kBool,
    kInteger,
    kReal,
    kDouble,
    kNumeric,
    kMoney,
    kBits,
    kText,
    kBytes,
    kJson,
    kDate,
    kTimestamp,
    kInterval,
    kEnum,
    kArray,
    kComposite,
    kBracketed,  // ranges and paths, which look like lists in JSON
    kObject,     // hstore and anonymous records, which the server can turn into JSON
    kLiteral,    // only a string can have its syntax, as for uuid
    kUnknown,    // such as the types of extensions
  };

  Family family = Family::kUnknown;
  std::string name;                // as SQL writes it
  int modifier = -1;               // such as a precision
  int bytes = -1;                  // the size of a value if that is fixed
  char delimiter = ',';            // between such values in an array
  std::vector<ColumnType> parts;   // the item of an array, or the attributes of a composite type
  std::vector<std::string> names;  // the attributes of a composite type, or the labels of an enum
};

// Asks the server about a type. `modifier` is the column's atttypmod, such as its encoded precision, or -1 for none.
// Throws Unavailable if the type has just been dropped.
ColumnType describe_type(Connection& connection, Oid type, int modifier);

}  // namespace penstock::postgres
