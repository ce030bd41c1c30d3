// The parts of postgres.hpp that do not depend on the type of the rows, without the headers of libpq.
#pragma once

#include <asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "penstock/detail/formats/shape.hpp"
#include "penstock/loop.hpp"

namespace penstock {
struct CoroutineOptions;
struct FromPostgresOptions;
struct ToPostgresOptions;
}  // namespace penstock

namespace penstock::detail {

class CoroutineNode;
class Destination;
class HealthProbe;
struct Shipment;

struct PostgresSource;
struct PostgresTarget;

// These throw Error for invalid arguments.
std::shared_ptr<const PostgresTarget> postgres_target(const std::string& connection, const std::string& table,
                                                      const ToPostgresOptions& options);
std::shared_ptr<PostgresSource> postgres_source(const std::string& connection, const std::string& query,
                                                const FromPostgresOptions& options);

CoroutineOptions postgres_node_options(const std::shared_ptr<PostgresSource>& source);

template <class T>
constexpr void check_postgres_row() {
  static_assert(shape_kind<T>() == Shape::Kind::kStruct && !std::is_empty_v<T>,
                "a row of PostgreSQL must be a struct with members, and without a constructor, base class, C array or "
                "bit-field");
}

// Its functions are those of TransactionalSink.
class PostgresWriter {
 public:
  static std::unique_ptr<PostgresWriter> make(std::shared_ptr<const PostgresTarget> target, const Shape& row,
                                              const std::type_info& type, const Destination& sink);
  virtual ~PostgresWriter() = default;

  virtual std::string recover(const std::string& id) = 0;
  virtual void commit(const void* rows, std::size_t count, Shipment& shipment) = 0;
  virtual std::shared_ptr<HealthProbe> make_reach() const = 0;
};

// Use it on the loop.
class PostgresReader {
 public:
  struct Step {
    std::size_t rows = 0;
    // After these rows:
    bool is_end = false;
    bool is_caught_up = false;
    Duration pause{0};
  };
  static std::unique_ptr<PostgresReader> make(std::shared_ptr<PostgresSource> source, const Shape& row,
                                              CoroutineNode& node);
  virtual ~PostgresReader() = default;

  // Throws Error unless waiting can mend the failure.
  virtual asio::awaitable<Step> next() = 0;
  // Counts a row of the step as emitted. Returns false if there is nothing to emit, because it is unchanged or does not fit.
  virtual bool take(std::size_t index, void* element) = 0;
  virtual void finish_step() = 0;
};

}  // namespace penstock::detail
