// Decides whether a member of the user's struct fits the type of its PostgreSQL column, and how its values are
// converted. For example, a std::vector<int> fits integer[], but a time point does not fit boolean.
//
// to_postgres() and from_postgres() decide that before they convert any row, so a mismatch is one error and not one for
// each row. write_value() and read_value() of values.hpp then only follow the plan. A detail::Shape describes the C++
// type of a member, and a ColumnType the type in the database.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "runtime/connectors/postgres/column_type.hpp"
#include "runtime/connectors/postgres/values.hpp"

namespace penstock::postgres {

// Holds a warning that is logged only once. The class is thread-safe.
class SingleWarning {
 public:
  explicit SingleWarning(std::string text) : text_(std::move(text)) {}
  bool is_logged() const { return is_logged_; }
  void log();

 private:
  const std::string text_;
  std::atomic<bool> is_logged_ = false;
};

// A Conversion is the plan for one member, or for a part of one, such as the item of a list.
struct Conversion {
  // Says which kind of text represents the value. kLabel is the label of an enum type in the database.
  enum class Form : std::uint8_t {
    kCell,  // as in CSV
    kString,
    kJson,
    kNumber,  // a number that may be rounded, or must have no exponent
    kTime,
    kInterval,
    kLabel,
    kArray,
    kComposite,
  };

  const detail::Shape* shape = nullptr;  // null for an attribute without a member
  std::ptrdiff_t offset = 0;             // of the member in its struct
  Form form = Form::kCell;
  ColumnType::Family family = ColumnType::Family::kUnknown;
  std::vector<Conversion> parts;  // one for each of ColumnType::parts
  bool is_dimension = false;      // an inner list of an array
  char delimiter = ',';
  char decimal_mark = '.';
  // For Form::kLabel, this maps each value of the member to its label.
  std::map<std::int64_t, std::string> labels;

  // The next three members say how much of a value the column keeps. Losing more logs the warning `rounding`.
  std::optional<int> scale;     // digits after the decimal mark
  std::int64_t resolution = 1;  // in nanoseconds
  std::size_t most_bytes = SIZE_MAX;
  std::shared_ptr<SingleWarning> rounding;
};

// Makes the Conversion of each Field (a member with its column) for one source or sink. It caches the descriptions of
// built-in types, and the warnings. The functions may ask the server, and throw Error if the member does not fit its
// column. The class is not thread-safe.
class Conversions {
 public:
  explicit Conversions(Connection& connection) : connection_(connection) {}

  // Sets the field's conversion for write_value(), and returns the type of the column. `modifier` is PostgreSQL's code
  // for the arguments of a type, such as the 10 and 2 of numeric(10, 2).
  ColumnType for_writing(Field& field, Oid type, int modifier, const std::string& column);
  // Sets the field's conversion, and returns the SQL that selects `expression` for read_value(). Form::kInterval needs
  // the intervalstyle "postgres".
  std::string for_reading(Field& field, Oid type, const std::string& column, const std::string& expression);

  // Returns the same object for the same text, so that each text is logged only once.
  std::shared_ptr<SingleWarning> warning(const std::string& text);

 private:
  ColumnType describe(Oid type, int modifier);

  Connection& connection_;
  std::map<std::pair<Oid, int>, ColumnType> built_in_;
  std::map<std::string, std::shared_ptr<SingleWarning>> warnings_;
};

}  // namespace penstock::postgres
