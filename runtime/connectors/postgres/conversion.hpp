// Decides whether a member fits the type of its column, and how its values are converted.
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

// A warning that is logged only once. Thread-safe.
class SingleWarning {
 public:
  explicit SingleWarning(std::string text) : text_(std::move(text)) {}
  bool is_logged() const { return is_logged_; }
  void log();

 private:
  const std::string text_;
  std::atomic<bool> is_logged_ = false;
};

// Converts a member, or a part of one.
struct Conversion {
  enum class Form : std::uint8_t {
    kCell,  // as in CSV
    kString,
    kJson,
    kNumber,  // which may be rounded, or must have no exponent
    kTime,
    kInterval,
    kLabel,
    kArray,
    kComposite,
  };

  const detail::Shape* shape = nullptr;  // null for an attribute without a member
  std::ptrdiff_t offset = 0;             // in its struct
  Form form = Form::kCell;
  ColumnType::Family family = ColumnType::Family::kUnknown;
  std::vector<Conversion> parts;  // as in ColumnType
  bool is_dimension = false;      // an inner list of an array
  char delimiter = ',';
  char decimal_mark = '.';
  std::map<std::int64_t, std::string> labels;

  // The column keeps only this much of a value:
  std::optional<int> scale;     // digits after the decimal mark
  std::int64_t resolution = 1;  // in nanoseconds
  std::size_t most_bytes = SIZE_MAX;
  std::shared_ptr<SingleWarning> rounding;
};

// Gives fields their conversions. The functions throw Error if no value of the member could keep its meaning.
class Conversions {
 public:
  explicit Conversions(Connection& connection) : connection_(connection) {}

  // Returns the type.
  ColumnType for_writing(Field& field, Oid type, int modifier, const std::string& column);
  // Returns the SQL that selects `expression` for read_value(). Form::kInterval needs the intervalstyle "postgres".
  std::string for_reading(Field& field, Oid type, const std::string& column, const std::string& expression);

  // Returns the same warning for the same text.
  std::shared_ptr<SingleWarning> warning(const std::string& text);

 private:
  ColumnType describe(Oid type, int modifier);

  Connection& connection_;
  std::map<std::pair<Oid, int>, ColumnType> built_in_;
  std::map<std::string, std::shared_ptr<SingleWarning>> warnings_;
};

}  // namespace penstock::postgres
