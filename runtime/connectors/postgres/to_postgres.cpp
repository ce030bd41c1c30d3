// The transactions of to_postgres().
#include <algorithm>
#include <array>
#include <numeric>
#include <optional>
#include <span>
#include <unordered_map>
#include <utility>
#include <vector>

#include "penstock/connectors/postgres.hpp"
#include "runtime/connectors/postgres/table.hpp"
#include "runtime/formats/names.hpp"

namespace penstock::postgres {
namespace {

constexpr std::size_t kCopyPieceBytes = std::size_t{64} << 10;
constexpr std::size_t kMostInsertRows = 500;
constexpr std::size_t kMostInsertBytes = std::size_t{16} << 20;
constexpr std::size_t kMostParameters = 32'767;

void escape_for_copy(std::string& text, std::size_t begin) {
  const auto is_special = [](char c) { return c == '\\' || c == '\t' || c == '\n' || c == '\r'; };
  if (std::none_of(text.begin() + static_cast<std::ptrdiff_t>(begin), text.end(), is_special)) return;
  const std::string plain = text.substr(begin);
  text.resize(begin);
  for (const char c : plain) {
    if (is_special(c)) text += '\\';
    text += c == '\t' ? 't' : c == '\n' ? 'n' : c == '\r' ? 'r' : c;
  }
}

// Writes the rows of one transaction, and finds all that are refused.
class RowWriter {
 public:
  RowWriter(Connection& connection, const Table& table, const void* rows, std::size_t row_bytes)
      : connection_(connection), table_(table), rows_(static_cast<const char*>(rows)), row_bytes_(row_bytes) {}

  detail::PostgresWriter::Refused write(std::size_t count) {
    std::vector<std::size_t> all(count);
    std::iota(all.begin(), all.end(), 0);
    if (table_.key().empty()) {
      write_or_split(all);
      return std::move(refused_);
    }
    // One statement cannot change a row twice. If the last row of a key is refused, the one before it counts.
    const std::vector<std::size_t> earlier = drop_replaced(all);
    while (!all.empty()) {
      write_or_split(all);
      std::erase_if(all, [&](std::size_t index) { return !refused_.contains(index) || earlier[index] == index; });
      for (std::size_t& index : all) index = earlier[index];
    }
    return std::move(refused_);
  }

 private:
  using Indices = std::span<const std::size_t>;

  // Returns for each row the index of the one that it replaces, or its own.
  std::vector<std::size_t> drop_replaced(std::vector<std::size_t>& all) {
    std::vector<std::size_t> earlier = all;
    std::vector<bool> is_replaced(all.size());
    std::unordered_map<std::string, std::size_t> last;
    for (const std::size_t index : all) {
      std::string key;
      bool is_known = true;  // NULL equals nothing
      const bool is_good = encode(index, [&](const void* row) {
        for (const std::size_t field : table_.key()) {
          is_known = write_value(table_.fields()[field], row, key) && is_known;
          key += '\0';
        }
      });
      if (!is_good || !is_known) continue;
      if (const auto [entry, is_new] = last.try_emplace(std::move(key), index); !is_new)
        is_replaced[earlier[index] = std::exchange(entry->second, index)] = true;
    }
    std::erase_if(all, [&](std::size_t index) { return is_replaced[index]; });
    return earlier;
  }

  void write_or_split(Indices indices) {
    connection_.run("SAVEPOINT part");
    try {
      table_.takes_copy() ? copy(indices) : insert(indices);
      return connection_.run("RELEASE part");
    } catch (const ServerError& error) {
      if (!error.is_of_row()) throw;
      if (indices.size() == 1) refused_.try_emplace(indices.front(), std::make_exception_ptr(Error(error.what())));
    }
    connection_.run("ROLLBACK TO part; RELEASE part");
    if (indices.size() == 1) return;
    write_or_split(indices.first(indices.size() / 2));
    write_or_split(indices.subspan(indices.size() / 2));
  }

  bool encode(std::size_t index, absl::FunctionRef<void(const void*)> write_row) {
    try {
      write_row(rows_ + index * row_bytes_);
      return true;
    } catch (const Error& error) {
      refused_.try_emplace(index, std::make_exception_ptr(Error(connection_.message(error.what()))));
      return false;
    }
  }

  void copy(Indices indices) {
    connection_.copy(table_.copy_statement(), [&](std::string& text) {
      const auto write_line = [&](const void* row) {
        for (const Field& field : table_.fields()) {
          const std::size_t begin = text.size();
          write_value(field, row, text) ? escape_for_copy(text, begin) : static_cast<void>(text += "\\N");
          text += '\t';
        }
        text.back() = '\n';
      };
      for (; !indices.empty() && text.size() < kCopyPieceBytes; indices = indices.subspan(1)) {
        const std::size_t begin = text.size();
        if (!encode(indices.front(), write_line)) text.resize(begin);
      }
      return !indices.empty();
    });
  }

  void insert(Indices indices) {
    const std::size_t width = table_.fields().size();
    const std::size_t most_values = std::min(kMostInsertRows, kMostParameters / width) * width;
    while (!indices.empty()) {
      std::string text;
      std::vector<std::optional<std::size_t>> offsets;
      const auto write_values = [&](const void* row) {
        for (const Field& field : table_.fields()) {
          const std::size_t begin = text.size();
          offsets.push_back(write_value(field, row, text) ? std::optional(begin) : std::nullopt);
          text += '\0';
        }
      };
      for (; !indices.empty() && offsets.size() < most_values && text.size() < kMostInsertBytes;
           indices = indices.subspan(1)) {
        const std::size_t before = offsets.size();
        if (!encode(indices.front(), write_values)) offsets.resize(before);
      }
      std::vector<const char*> values(offsets.size());
      std::ranges::transform(offsets, values.begin(), [&](const auto& at) { return at ? &text[*at] : nullptr; });
      if (!values.empty()) connection_.ask(table_.insert_statement(values.size() / width), values);
    }
  }

  Connection& connection_;
  const Table& table_;
  const char* const rows_;
  const std::size_t row_bytes_;
  detail::PostgresWriter::Refused refused_;
};

class TableWriter final : public detail::PostgresWriter {
 public:
  TableWriter(std::shared_ptr<const detail::PostgresTarget> target, const detail::Shape& row,
              const detail::Destination& sink)
      : target_(std::move(target)),
        row_(row),
        sink_(sink),
        connection_(target_->address, [&sink] { return sink.is_cancelled(); }) {}

  // A transaction whose connection has broken may still lock the marker.
  std::string recover(const std::string& id) override {
    connection_.open();
    table_ = std::make_unique<Table>(connection_, *target_, row_);
    id_ = id;
    end_transactions_of(id.empty() ? sink_.id_among_copies() : id);
    if (id.empty()) return "";
    markers_ = table_->schema() + ".penstock_markers";
    create_markers();
    const std::array own{id_.c_str()};
    const Result found = connection_.ask(
        "INSERT INTO " + markers_ + " VALUES ($1, '') ON CONFLICT (id) DO UPDATE SET id = excluded.id RETURNING marker",
        own);
    return marker_ = cell_of(found, 0, 0);
  }

  Refused commit(const void* rows, std::size_t count, const std::string& marker) override {
    connection_.run(
        "BEGIN ISOLATION LEVEL READ COMMITTED; SET CONSTRAINTS ALL IMMEDIATE; SET LOCAL statement_timeout = 0; "
        "SELECT pg_catalog.set_config('synchronous_commit', 'on', true) "
        "WHERE pg_catalog.current_setting('synchronous_commit') = 'off'");
    if (!marker.empty()) replace_marker(marker);
    if (const std::string& id = sink_.id_among_copies(); marker.empty() && !id.empty())
      connection_.ask("SELECT pg_catalog.set_config('application_name', 'penstock ' || $1, true)",
                      std::array{id.c_str()});
    Refused refused = RowWriter(connection_, *table_, rows, row_.size).write(count);
    check_in_charge();
    connection_.run(refused.empty() ? "COMMIT" : "ROLLBACK");
    if (refused.empty() && !marker.empty()) marker_ = marker;
    return refused;
  }

 private:
  // The rows are locked by now. So a copy that takes over after this check writes its newer values after these.
  void check_in_charge() {
    try {
      sink_.check_in_charge();
    } catch (const Error&) {
      connection_.close();
      throw;
    }
  }

  void end_transactions_of(const std::string& id) {
    if (id.empty()) return;
    sink_.check_in_charge();
    try {
      connection_.ask(
          "SELECT pg_catalog.pg_terminate_backend(pid) FROM pg_catalog.pg_stat_activity "
          "WHERE application_name = 'penstock ' || $1 AND pid <> pg_catalog.pg_backend_pid()",
          std::array{id.c_str()});
    } catch (const ServerError&) {  // without the permission, the next statement waits until that transaction ends
    }
  }

  void create_markers() {
    const Result exists =
        connection_.ask("SELECT pg_catalog.to_regclass($1) IS NOT NULL", std::array{markers_.c_str()});
    if (cell_of(exists, 0, 0) == "t") return;
    const std::string statement = "CREATE TABLE " + markers_ + " (id text PRIMARY KEY, marker text NOT NULL)";
    try {
      connection_.ask(statement);
    } catch (const ServerError& error) {
      if (error.is_duplicate()) return;
      throw Error(error.what() +
                  (". To write exactly once, it needs SELECT, INSERT and UPDATE on this table: " + statement));
    }
  }

  // It comes first, and only one transaction can replace a marker. So one that the server runs late cannot commit.
  void replace_marker(const std::string& marker) {
    const Result changed =
        connection_.ask("UPDATE " + markers_ + " SET marker = $3 WHERE id = $1 AND marker = $2 " +
                            "RETURNING pg_catalog.set_config('application_name', 'penstock ' || id, true)",
                        std::array{id_.c_str(), marker_.c_str(), marker.c_str()});
    if (PQntuples(changed.get()) == 1) return;
    connection_.close();
    throw Unavailable(connection_.message("another transaction has changed the marker"));
  }

  const std::shared_ptr<const detail::PostgresTarget> target_;
  const detail::Shape& row_;
  const detail::Destination& sink_;
  Connection connection_;
  std::unique_ptr<Table> table_;
  std::string markers_;  // the name of their table
  std::string id_;
  std::string marker_;
};

}  // namespace
}  // namespace penstock::postgres

namespace penstock::detail {

std::shared_ptr<const PostgresTarget> postgres_target(const std::string& connection, const std::string& table,
                                                      const ToPostgresOptions& options) {
  const std::string subject = "to_postgres(" + quoted_start(table) + ")";
  if (table.find("://") != std::string::npos || table.find("password=") != std::string::npos)
    throw Error("to_postgres(): the first argument is the connection, and the second is the table");
  if (table.empty() || table.find('\0') != std::string::npos) throw Error(subject + ": that is no name of a table");
  if (options.at_once && options.key.empty())
    throw Error(subject + ": at_once needs a key, because a restart would append rows twice");
  options.max_rows.at_least(1, "to_postgres(): max_rows");
  check_reconnect("to_postgres()", options.reconnect);
  return std::make_shared<PostgresTarget>(PostgresTarget{{subject, connection}, table, options.key});
}

std::unique_ptr<PostgresWriter> PostgresWriter::make(std::shared_ptr<const PostgresTarget> target, const Shape& row,
                                                     const Destination& sink) {
  return std::make_unique<postgres::TableWriter>(std::move(target), row, sink);
}

}  // namespace penstock::detail
