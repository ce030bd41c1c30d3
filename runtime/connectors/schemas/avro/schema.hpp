// A writer's schema of Avro, as a graph of types. Avro's bytes have no tags, so they cannot be read without it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace penstock::schemas {

inline constexpr std::int64_t kNanosOfDay = std::int64_t{86'400} * 1'000'000'000;
// Schemas, values and the structs that they fill may have this many levels. The limit protects the stack.
inline constexpr int kMostLevels = 200;
// A decimal may have this many digits after the point, or zeros before it.
inline constexpr int kLargestScale = 1000;

// One type of a schema.
struct AvroType {
  enum class Kind : std::uint8_t {
    kNull,
    kBoolean,
    kInt,
    kLong,
    kFloat,
    kDouble,
    kBytes,
    kString,
    kFixed,
    kEnum,
    kArray,
    kMap,
    kRecord,
    kUnion
  };
  // Says what the logical type or the attribute connect.name makes of a value.
  enum class Meaning : std::uint8_t {
    kPlain,
    kDecimal,          // an integer in bytes, with `scale`
    kBigDecimal,       // bytes that contain such an integer and its scale
    kVariableDecimal,  // Debezium's record of a scale and such an integer
    kUuid,             // 16 bytes
    kInstant,          // a count of `unit` since 1970
    kLength,           // a count of `unit`, such as a time of day
    kCalendarLength,   // 12 bytes with months, days and milliseconds
    kJson,             // a string that contains JSON
  };

  bool is_whole_number() const { return kind == Kind::kInt || kind == Kind::kLong; }
  bool is_decimal() const { return meaning >= Meaning::kDecimal && meaning <= Meaning::kVariableDecimal; }
  // Returns the first branch of a union that is not null, or the type itself.
  const AvroType& without_null() const;
  // Returns the index of a record's field.
  std::optional<std::size_t> field(std::string_view name) const;
  // Returns a word such as "long" for messages.
  const char* kind_name() const;

  Kind kind = Kind::kNull;
  Meaning meaning = Meaning::kPlain;
  bool is_empty = false;                      // its values take no bytes
  std::vector<std::string> names;             // of a record's fields, or an enum's symbols
  std::vector<const AvroType*> parts;         // a record's fields, a union's branches, or the item of an array or a map
  std::vector<const AvroType*> stored_parts;  // the fields that are not empty
  std::optional<std::size_t> default_symbol;  // stands for the symbols that a reader does not know
  std::size_t size = 0;                       // of a fixed type
  int scale = 0;
  std::int64_t unit = 0;  // in nanoseconds
};

// Owns the types of a schema and of those that it refers to. After the last add(), threads may share it.
class AvroSchema {
 public:
  // Parses a schema, which may use the named types of earlier ones, and returns its type. Throws Mismatch.
  const AvroType& add(std::string_view json);

 private:
  class Parser;
  std::deque<AvroType> types_;
  std::map<std::string, const AvroType*> by_name_;
};

}  // namespace penstock::schemas
