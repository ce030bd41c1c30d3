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
struct FromPostgresOptions;
struct ToPostgresOptions;
}  // namespace penstock

namespace penstock::detail {

class Destination;
class Reach;
struct Shipment;

struct PostgresQuery;
struct PostgresTarget;

// These throw Error for invalid arguments.
std::shared_ptr<const PostgresTarget> postgres_target(const std::string& connection, const std::string& table,
                                                      const ToPostgresOptions& options);
std::shared_ptr<const PostgresQuery> postgres_query(const std::string& connection, const std::string& query,
                                                    const FromPostgresOptions& options);
bool has_position(const PostgresQuery& query);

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
  virtual std::shared_ptr<Reach> make_reach() const = 0;
};

// State files have it.
struct PostgresPosition {
  std::string column;
  std::optional<std::string> value;
  // Without a column:
  std::uint64_t rows = 0;
  std::uint64_t digest = 0;
  bool is_complete = false;
};

// Use it on the loop.
class PostgresReader {
 public:
  struct Step {
    std::size_t rows = 0;
    // After these rows:
    const PostgresPosition* last_position = nullptr;
    bool is_end = false;
    bool is_caught_up = false;
    Duration pause{0};
  };
  static std::unique_ptr<PostgresReader> make(std::shared_ptr<const PostgresQuery> query, const Shape& row,
                                              PostgresPosition position, std::shared_ptr<Loop> loop);
  virtual ~PostgresReader() = default;

  // Throws Error unless waiting can mend the failure.
  virtual asio::awaitable<Step> next() = 0;
  // Returns the error of a row that does not fit.
  virtual std::exception_ptr read(std::size_t index, void* row) const = 0;
  // Null if the source cannot continue there.
  virtual const PostgresPosition* position_after(std::size_t index) = 0;
};

}  // namespace penstock::detail
