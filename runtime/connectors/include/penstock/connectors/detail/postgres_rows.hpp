// Connects the templates to_postgres() and from_postgres() with the compiled code that talks to the server. That code
// does not know the user's struct. It gets a pointer to each row, and a Shape that lists the names, types and places of
// the members. So it is compiled once, into the library, and a program that includes postgres.hpp needs no header of
// libpq.
#pragma once

#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "penstock/detail/asio.hpp"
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
struct RowPredicate;
struct Shipment;

// These hold the checked arguments of one from_postgres() and of one to_postgres().
struct PostgresSource;
struct PostgresTarget;

// postgres_target() and postgres_source() check the arguments of to_postgres() and from_postgres(), and throw Error if
// one is invalid.
std::shared_ptr<const PostgresTarget> postgres_target(const std::string& connection, const std::string& table,
                                                      const ToPostgresOptions& options);
std::shared_ptr<PostgresSource> postgres_source(const std::string& connection, const std::string& query,
                                                const FromPostgresOptions& options);

// Returns the target of a sink that takes a table, and deletes rows by this predicate. Throws Error if the options do not fit.
std::shared_ptr<const PostgresTarget> postgres_target_of_table(const PostgresTarget& target, RowPredicate deleted);
// Returns a function that gives the members of the option `key` of a row as one text.
std::function<std::string(const void*)> key_as_text(const PostgresTarget& target, const Shape& row);

// Returns the options with which from_postgres() creates its coroutine source.
CoroutineOptions postgres_node_options(const std::shared_ptr<PostgresSource>& source);

template <class T>
constexpr void check_postgres_row() {
  static_assert(shape_kind<T>() == Shape::Kind::kStruct && !std::is_empty_v<T>,
                "a row of PostgreSQL must be a struct with members, and without a constructor, base class, C array or "
                "bit-field");
}

// Writes the rows of one to_postgres() to its table. It sees the rows only as bytes that a Shape describes. recover()
// and commit() have the contract of TransactionalSink's functions, so they block and run on the sink's thread.
class PostgresWriter {
 public:
  static std::unique_ptr<PostgresWriter> make(std::shared_ptr<const PostgresTarget> target, const Shape& row,
                                              const std::type_info& type, const Destination& sink);
  virtual ~PostgresWriter() = default;

  // Returns the marker of the last transaction that the sink with this id has committed.
  virtual std::string recover(const std::string& id) = 0;
  // Writes `count` structs that are `stride` bytes apart in one transaction. `shipment` has its marker, and takes the rows that are
  // refused.
  virtual void commit(const void* rows, std::size_t count, std::size_t stride, Shipment& shipment) = 0;
  // Returns an object that tests whether the server can be reached.
  virtual std::shared_ptr<HealthProbe> make_health_probe() const = 0;
};

// Reads the rows of one from_postgres() from start() to stop(). The source's coroutine calls next(), then take() for
// each row of that step, and then finish_step(). Use it on the loop's thread.
class PostgresReader {
 public:
  // A step is the number of rows that are ready for take(), and what the source must do after them.
  struct Step {
    std::size_t rows = 0;
    // The following members apply after the rows of the step have been emitted.
    bool is_end = false;        // the source ends
    bool is_caught_up = false;  // the source has emitted all rows that exist now
    Duration pause{0};          // the time to wait before the next call of next()
  };
  static std::unique_ptr<PostgresReader> make(std::shared_ptr<PostgresSource> source, const Shape& row,
                                              CoroutineNode& node);
  virtual ~PostgresReader() = default;

  // Fetches the next rows. If waiting can mend a failure, it returns a step with only a pause. Otherwise it throws
  // Error.
  virtual asio::awaitable<Step> next() = 0;
  // Reads a row of the step into `element`, and counts it as emitted. Returns false if there is nothing to emit,
  // because the row is unchanged or does not fit the element's type.
  virtual bool take(std::size_t index, void* element) = 0;
  virtual void finish_step() = 0;
};

}  // namespace penstock::detail
