// The fixture for the tests of penstock::schemas.
#pragma once

#include <gmock/gmock.h>

#include <functional>
#include <string>

#include "tests/runtime/connectors/schemas/mock_registry.hpp"
#include "tests/support/matchers.hpp"

namespace penstock::schema_tests {

using namespace std::chrono_literals;
using namespace std::string_literals;
using matchers::ElementsAre;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

// Returns the result of the call, or "bad: " or "outage: " and the message of its error.
inline std::string outcome_of(const std::function<std::string()>& call) try {
  return call();
} catch (const RecordError& error) {
  return "bad: "s + error.what();
} catch (const Unavailable& error) {
  return "outage: "s + error.what();
}

inline auto IsBad(const std::string& part) {  // NOLINT(readability-identifier-naming): it is a matcher
  return AllOf(StartsWith("bad: "), HasSubstr(part));
}

struct SchemaCase : ::testing::Test {
  SchemaCase() { mock.control(); }
  static const MockRegistry& shared_mock() {
    static const MockRegistry only;
    return only;
  }

  // Returns the value as JSON, or the error.
  template <class T>
  std::string parsed(const KafkaMessage& message) const {
    return outcome_of([&] { return to_json(parse_avro<T>(message, registry)); });
  }
  template <class T>
  std::string parsed(const std::string& schema, const std::string& bytes) const {
    return parsed<T>(message_with(mock.add(schema) + bytes));
  }

  const MockRegistry& mock = shared_mock();
  const Registry registry{mock.url()};
};

}  // namespace penstock::schema_tests
