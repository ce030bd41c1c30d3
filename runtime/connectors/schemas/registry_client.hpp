// Fetches and registers schemas for a Registry, and keeps the answers. It also decides whose fault a refusal is: only an id that
// the registry does not know is the fault of a message, and everything else is an outage.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "penstock/detail/mutex.hpp"
#include "runtime/connectors/schemas/avro/schema.hpp"
#include "runtime/connectors/schemas/http.hpp"

namespace penstock::schemas {

// Each cache of this library is emptied when it has this many entries.
inline constexpr std::size_t kMostCachedSchemas = 1000;

// The schema with which a message was written.
struct WriterSchema {
  std::string format;  // "AVRO", "PROTOBUF" or "JSON"
  std::string text;
  // These two are set for Avro. The schema includes its references.
  AvroSchema avro;
  const AvroType* root = nullptr;
};

// Thread-safe. It sends one request at a time, so that threads which need the same schema share one.
class RegistryClient {
 public:
  RegistryClient(RegistryAddress address, std::uint64_t identity) : address_(std::move(address)), identity_(identity) {}

  const RegistryAddress& address() const { return address_; }
  // A random number, which all copies of one Registry have in all processes.
  std::uint64_t identity() const { return identity_; }

  // `id` is the byte 0 and four bytes of a number, or the byte 1 and a GUID. Throws Mismatch or Unavailable.
  std::shared_ptr<const WriterSchema> schema_with(std::string_view id);
  // Returns the id of an Avro schema in that form, and registers the schema if the subject lacks it. Throws Unavailable.
  std::string id_of(const std::string& subject, const std::string& schema);

 private:
  struct Stored;
  struct Answer;
  Answer ask(const std::string& path, const std::string& body = "") PENSTOCK_REQUIRES(mutex_);
  [[noreturn]] void fail(const std::string& text) PENSTOCK_REQUIRES(mutex_);
  [[noreturn]] void fail(const Answer& answer, const std::string& what) PENSTOCK_REQUIRES(mutex_);
  Stored fetch(const std::string& path, const std::string& what) PENSTOCK_REQUIRES(mutex_);
  const AvroType& add_with_references(const Stored& stored, AvroSchema& to, std::set<std::string>& added)
      PENSTOCK_REQUIRES(mutex_);

  const RegistryAddress address_;
  const std::uint64_t identity_;
  detail::Mutex mutex_;
  std::map<std::string, std::shared_ptr<const WriterSchema>, std::less<>> schemas_ PENSTOCK_GUARDED_BY(mutex_);
  std::string outage_ PENSTOCK_GUARDED_BY(mutex_);
  std::chrono::steady_clock::time_point silent_until_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::schemas
