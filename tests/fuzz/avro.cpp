// Reads Avro, and Debezium's events in JSON. An input is an event, or a schema, a zero byte and a value. It asks no registry.
#include <array>
#include <chrono>
#include <map>
#include <optional>
#include <typeinfo>

#include "penstock/formats/json.hpp"
#include "penstock/schemas.hpp"
#include "runtime/connectors/schemas/avro/plan.hpp"
#include "runtime/connectors/schemas/avro/writer.hpp"
#include "tests/fuzz/target.hpp"

namespace penstock::fuzz::avro {

enum class State : std::uint8_t { kOpen, kPaid };
struct Row {
  std::int32_t id = 0;
  std::optional<std::string> text = {};
  std::optional<Decimal<2>> amount = {};
  std::optional<float> ratio = {};
  std::optional<State> state = {};
  std::optional<std::chrono::sys_time<std::chrono::microseconds>> time = {};
  std::optional<std::chrono::year_month_day> day = {};
  std::optional<std::chrono::milliseconds> wait = {};
  std::optional<std::vector<std::uint8_t>> bytes = {};
  std::optional<std::map<std::uint16_t, std::pair<bool, std::array<double, 2>>>> sizes = {};
  std::optional<std::vector<Row>> parts = {};
};

namespace {

const detail::Shape& shape_to_read() { return detail::shape_of<Row, detail::ShapeUse::kRead>(); }
const detail::Shape& shape_to_write() { return detail::shape_of<Row, detail::ShapeUse::kWriteNames>(); }
std::string own_schema() { return schemas::avro_schema_of(shape_to_write(), typeid(Row)); }

std::string bytes_of(const Row& row) {
  std::string bytes;
  schemas::append_avro(shape_to_write(), &row, bytes);
  return bytes;
}

// A reader, the skipping of a value and its conversion to JSON must agree on where the value ends.
void check_value(std::string_view schema_text, std::string_view bytes) try {
  schemas::AvroSchema schema;
  const schemas::AvroType& type = schema.add(schema_text);
  schemas::AvroInput skipped(bytes);
  try {
    std::string json;
    schemas::AvroInput converted(bytes);
    schemas::read_as_json(type, converted, json);
    skipped.skip(type);
    PENSTOCK_CHECK(skipped.rest().size() == converted.rest().size());
  } catch (const schemas::Mismatch&) {  // NOLINT(bugprone-empty-catch): the reader below must survive the same bytes
  }
  schemas::Plan plan;
  schemas::AvroInput in(bytes);
  Row row;
  plan.resolve(type, shape_to_read())(in, &row);
  PENSTOCK_CHECK(in.rest().size() < bytes.size());
  bytes_of(row);
} catch (const schemas::Mismatch& refusal) {
  PENSTOCK_CHECK(!refusal.why.empty());
}

void check_event(std::string_view json) {
  KafkaMessage message;
  message.key = R"({"id":1})";
  message.value = json;
  for (const auto parse : {&parse_change<Row>, &parse_row<Row>}) {
    try {
      parse(message, Registry());
    } catch (const RecordError& error) {
      PENSTOCK_CHECK(error.record() == json);
    }
  }
}

void run(std::string_view input) {
  const std::size_t zero = input.find('\0');
  if (zero != std::string_view::npos) return check_value(input.substr(0, zero), input.substr(zero + 1));
  if (!input.starts_with('\1')) check_event(input);  // That byte begins the id of a schema.
}

Seeds seeds() {
  using namespace std::chrono;
  using namespace std::string_literals;
  Row row{1, "tea", Decimal<2>("-1.50"), 0.5F, State::kPaid, sys_days(2026y / 1 / 30), 2026y / 1 / 30, 5ms};
  row.bytes = {0, 255};
  row.sizes.emplace()[7] = {true, {0.25, 1e100}};
  row.parts.emplace().push_back({2});
  const auto with = [](const std::string& field, const std::string& type, const std::string& bytes) {
    return R"({"type":"record","name":"R","fields":[{"name":"id","type":"int"},{"name":")" + field + R"(","type":)" +
           type + "}]}\0\2"s + bytes;
  };
  return {
      own_schema() + '\0' + bytes_of(row),
      with("amount", R"({"type":"fixed","name":"F","size":9,"logicalType":"decimal","scale":4})", "123456789"),
      with("text", R"({"type":"bytes","logicalType":"big-decimal"})", "\6\2\7\4"),
      with("text", R"({"type":"fixed","name":"F","size":16,"logicalType":"uuid"})", "0123456789abcdef"),
      with("wait", R"({"type":"fixed","name":"F","size":12,"logicalType":"duration"})", std::string(12, '\0')),
      with("sizes", R"({"type":"string","connect.name":"io.debezium.data.Json"})", "\4{}"),
      with("other", R"({"type":"array","items":["null","R"]})", "\1\2\0\0"s),
      R"({"before":{"id":1},"after":null,"source":{"lsn":5},"op":"d","ts_ms":7})",
      R"({"after":)" + to_json(row) + R"(,"op":"c"})",
      R"({"schema":{"type":"struct","fields":[{"type":"struct","field":"after","fields":[{"type":"int32","field":"id"},)"
      R"({"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"},"field":"amount"},)"
      R"({"type":"array","items":{"type":"int8"},"field":"bytes"},{"type":"float32","field":"ratio"},)"
      R"({"type":"map","keys":{"type":"string"},"values":{"type":"boolean"},"field":"more"}]},{"type":"string","field":"op"}]},)"
      R"("payload":{"after":{"id":1,"amount":"MDQ=","bytes":[1],"ratio":"NaN","more":{"a":true}},"op":"u"}})"};
}

const Registration kRegistration({"avro", InputForm::kBytes, run, seeds});

}  // namespace
}  // namespace penstock::fuzz::avro
