#include "runtime/connectors/schemas/registry_client.hpp"

#include <algorithm>
#include <optional>
#include <vector>

#include "absl/strings/escaping.h"
#include "penstock/detail/utf8.hpp"
#include "penstock/formats/json.hpp"
#include "runtime/connectors/schemas/mismatch.hpp"
#include "runtime/connectors/secrets.hpp"

namespace penstock::schemas {
namespace {

// After a failure, further messages get the same error for this long. Otherwise each of them would wait for a timeout.
constexpr std::chrono::milliseconds kPauseAfterFailure{100};
constexpr std::size_t kMostReferences = 100;

struct SchemaReference {
  std::string subject;
  std::int64_t version = 0;
};
struct NewSchema {
  std::string schema;
};
struct SchemaNumber {
  std::uint32_t id = 0;
};
struct RegistryProblem {
  std::optional<std::int64_t> error_code;
  std::optional<std::string> message;
};

template <class T>
std::optional<T> answer_as(const std::string& body) try {
  return parse_json<T>(body);
} catch (const RecordError&) {
  return std::nullopt;
}

}  // namespace

struct RegistryClient::Stored {
  std::string schema;
  std::optional<std::string> schema_type;  // It is left out for Avro.
  std::optional<std::vector<SchemaReference>> references;
};

struct RegistryClient::Answer : HttpAnswer {
  RegistryProblem problem;

  // These codes stand for an unknown subject, version and schema. A 404 without them comes from a proxy or a wrong path.
  bool is_unknown() const { return status == 404 && problem.error_code >= 40401 && problem.error_code <= 40403; }
};

RegistryClient::Answer RegistryClient::ask(const std::string& path, const std::string& body) {
  if (std::chrono::steady_clock::now() < silent_until_) throw Unavailable(outage_);
  try {
    Answer answer{send_request(address_, path, body), {}};
    if (answer.status != 200) answer.problem = answer_as<RegistryProblem>(answer.body).value_or(RegistryProblem());
    return answer;
  } catch (const Unavailable& outage) {
    fail(outage.what());
  }
}

void RegistryClient::fail(const std::string& text) {
  outage_ = text;
  silent_until_ = std::chrono::steady_clock::now() + kPauseAfterFailure;
  throw Unavailable(text);
}

// The text of a refused login is left out, because a server may repeat the login there.
void RegistryClient::fail(const Answer& answer, const std::string& what) {
  constexpr std::size_t kLongestReason = 500;
  std::string text = "the schema registry " + address_.url + " has answered the request for " + what +
                     " with the status " + std::to_string(answer.status);
  if (answer.status == 401 || answer.status == 403)
    fail(text + ". Check the options user and password, and their permissions");
  if (answer.problem.message)
    text +=
        ": " + detail::printable(
                   connectors::without_secret(*answer.problem.message, address_.password).substr(0, kLongestReason));
  if (answer.status == 409) fail(text + ". Make the new members optional, or use another subject");
  fail(answer.problem.error_code || answer.status >= 500 ? text : text + ", but not as a registry does. Check its URL");
}

RegistryClient::Stored RegistryClient::fetch(const std::string& path, const std::string& what) {
  const Answer answer = ask(path);
  if (answer.is_unknown()) throw Mismatch{"the schema registry " + address_.url + " does not know " + what};
  std::optional<Stored> stored = answer.status == 200 ? answer_as<Stored>(answer.body) : std::nullopt;
  if (!stored) fail(answer, what);
  return *std::move(stored);
}

// The types of a reference must be defined before their use. A version that is deleted still serves the schemas that refer to it.
const AvroType& RegistryClient::add_with_references(const Stored& stored, AvroSchema& to,
                                                    std::set<std::string>& added) {
  for (const SchemaReference& reference : stored.references.value_or(std::vector<SchemaReference>())) {
    const std::string version = std::to_string(reference.version);
    const std::string path = "/subjects/" + path_part(reference.subject) + "/versions/" + version + "?deleted=true";
    if (!added.insert(path).second) continue;
    if (added.size() > kMostReferences) throw Mismatch{"its schema has more than 100 references"};
    add_with_references(
        fetch(path, "version " + version + " of the subject " + detail::quoted_start(reference.subject)), to, added);
  }
  return to.add(stored.schema);
}

std::shared_ptr<const WriterSchema> RegistryClient::schema_with(std::string_view id) {
  const detail::MutexLock lock(mutex_);
  if (const auto known = schemas_.find(id); known != schemas_.end()) return known->second;
  std::string name = absl::BytesToHexString({id.data() + 1, id.size() - 1});
  if (id.front() == 0) {
    // The registry's ids are signed, and it has no route for larger ones.
    const unsigned long number = std::stoul(name, nullptr, 16);
    name = std::to_string(number);
    if (number > INT32_MAX) throw Mismatch{"no schema registry has the schema " + name};
  } else {
    for (const std::size_t hyphen : {8U, 13U, 18U, 23U}) name.insert(hyphen, "-");
  }
  const Stored stored = fetch((id.front() == 0 ? "/schemas/ids/" : "/schemas/guids/") + name, "the schema " + name);
  const auto schema = std::make_shared<WriterSchema>();
  schema->format = stored.schema_type.value_or("AVRO");
  schema->text = stored.schema;
  if (std::set<std::string> added; schema->format == "AVRO")
    schema->root = &add_with_references(stored, schema->avro, added);
  if (schemas_.size() == kMostCachedSchemas) schemas_.clear();
  schemas_.emplace(id, schema);
  return schema;
}

// It looks the schema up first, so a login that may only read suffices for a schema that is registered already.
std::string RegistryClient::id_of(const std::string& subject, const std::string& schema) {
  const detail::MutexLock lock(mutex_);
  const std::string path = "/subjects/" + path_part(subject);
  const std::string body = to_json(NewSchema{schema});
  Answer answer = ask(path, body);
  if (answer.status != 200) answer = ask(path + "/versions", body);
  const std::optional<SchemaNumber> number = answer.status == 200 ? answer_as<SchemaNumber>(answer.body) : std::nullopt;
  if (!number) fail(answer, "a new schema of the subject " + detail::quoted_start(subject));
  std::string id(1, '\0');
  for (const unsigned shift : {24U, 16U, 8U, 0U}) id += static_cast<char>(number->id >> shift);
  return id;
}

}  // namespace penstock::schemas
