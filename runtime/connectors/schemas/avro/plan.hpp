// Resolves a writer's schema against a struct. The result is a graph of *steps*, each of which reads one value into one member.
// So names and types are compared once, and a message only runs the steps.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "penstock/detail/formats/shape.hpp"
#include "runtime/connectors/schemas/avro/input.hpp"

namespace penstock::schemas {

using detail::Shape;

// Reads a value of one type into a member of one shape. If the two do not fit, the step refuses each value. That matters only
// for a message that has such a value, which a union need not have.
struct Step {
  using Read = void(const Step& step, AvroInput& in, void* to);
  // A field of a record, a branch of a union, or the item of a container.
  struct Part {
    const Step* step = nullptr;  // It is null for a field without a member.
    const AvroType* type = nullptr;
    std::ptrdiff_t offset = 0;
    std::size_t field = 0;
    std::size_t member = 0;
  };

  void operator()(AvroInput& in, void* to) const { read(*this, in, to); }

  Read* read = nullptr;
  const AvroType* type = nullptr;
  const Shape* shape = nullptr;
  std::vector<Part> parts = {};
  std::uint32_t absent = 0;                              // a bit for each member of a struct that has no field
  std::vector<std::optional<std::int64_t>> values = {};  // the member's value for each symbol of an enum
  Mismatch refusal = {};
};

// Owns steps. The types and shapes must outlive it. After the last resolve(), threads may share it.
class Plan {
 public:
  const Step& resolve(const AvroType& type, const Shape& shape);

 private:
  Step::Read* choose(Step& step);
  Step::Read* choose_for_record(Step& step);
  Step::Read* choose_for_array(Step& step);

  std::deque<Step> steps_;
  std::map<std::pair<const AvroType*, const Shape*>, const Step*> known_;
  int level_ = 0;
};

// Reads what it can of a record into a struct, for a deletion, whose other values may be missing or made up. Returns a bit for each
// member that has got no value. The step must be that of a record and a struct.
std::uint32_t read_leniently(const Step& step, AvroInput& in, void* to);

// Reads a record into a struct, except for the fields that have kUnavailableValue. Returns a bit for each of their members.
std::uint32_t read_changed_fields(const Step& step, AvroInput& in, void* to);

// Returns the function for a single value, such as a number, a text or a time, or null if it does not fit the member.
Step::Read* scalar_reader(Step& step);
// Reads a value whose meaning is a decimal or a UUID, or an instant, as a text.
std::string read_meaning_as_text(const AvroType& type, AvroInput& in);
// Reads a text into a member that holds a single value. Unlike JSON, it refuses a time that has more digits than the member.
void store_text(std::string_view text, const Shape& shape, void* to);
// Reads any value, and appends it as JSON.
void read_as_json(const AvroType& type, AvroInput& in, std::string& out);
// Reads JSON by the rules of parse_json(), and throws Mismatch.
void store_json(std::string_view json, const Shape& shape, void* to);

// Debezium sends this text for a large value that an update has not changed.
inline constexpr std::string_view kUnavailableValue = "__debezium_unavailable_value";

}  // namespace penstock::schemas
