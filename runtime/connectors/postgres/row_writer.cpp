// Turns the rows of one batch of to_postgres() into COPY, INSERT and DELETE statements, and sends them. Each attempt
// runs under an SQL savepoint, so the transaction survives a rejected row.
#include "runtime/connectors/postgres/row_writer.hpp"

#include <algorithm>
#include <numeric>
#include <unordered_map>
#include <unordered_set>
#include <utility>

namespace penstock::postgres {
namespace {

// COPY sends its text in pieces of about this size.
constexpr std::size_t kCopyPieceBytes = std::size_t{64} << 10;
// The next four constants limit one INSERT or DELETE. More rows are divided among several statements.
constexpr std::size_t kMostInsertRows = 500;
constexpr std::size_t kMostDeleteRows = 100;
constexpr std::size_t kMostInsertBytes = std::size_t{16} << 20;
constexpr std::size_t kMostParameters = 32'767;

// Escapes the text from `begin` to its end for the text format of COPY.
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

}  // namespace

RowWriter::RowWriter(Connection& connection, const Table& table, const detail::RowPredicate& deleted, Rows rows,
                     detail::Shipment& shipment)
    : connection_(connection), table_(table), rows_(rows), shipment_(shipment), all_fields_(table.fields().size()) {
  std::iota(all_fields_.begin(), all_fields_.end(), 0);
  if (!table.key().empty()) find_keys(deleted);
}

// Fills keys_ and deletes_. A row with a NULL in its key matches no other row unless the index has NULLS NOT DISTINCT.
// Such a row is appended, or refused if it is a deletion or a restart may repeat it.
void RowWriter::find_keys(const detail::RowPredicate& deleted) {
  // Each row starts with its own index as its key. Rows with equal keys then get the index of the first of them.
  keys_ = remaining();
  deletes_.resize(rows_.count);
  std::unordered_map<std::string, std::size_t> first_rows;
  for (std::size_t index = 0; index < rows_.count; ++index) {
    try {
      deletes_[index] = deleted.test && deleted.test(row_at(index));
    } catch (...) {
      shipment_.refuse(index, rows_.count, std::current_exception());
    }
    encode(index, [&](const void* row) {
      std::string key;
      for (const std::size_t field : table_.key()) {
        const bool has_value = write_value(table_.fields()[field], row, key);
        key.append({'\0', has_value ? '1' : '0'});
        if (has_value || table_.key_matches_null()) continue;
        if (deletes_[index] || shipment_.is_repeated_after_restart) {
          throw Error(
              "the member '" + std::string(table_.fields()[field].member->name) +
              "' of the key is NULL, which matches no row. Give it a value, or give the index NULLS NOT DISTINCT");
        }
        appends_null_key_ = true;
        return;
      }
      keys_[index] = first_rows.try_emplace(std::move(key), index).first->second;
    });
  }
}

std::vector<std::size_t> RowWriter::remaining() const {
  std::vector<std::size_t> all(rows_.count);
  std::iota(all.begin(), all.end(), 0);
  if (!shipment_.refused.empty())
    std::erase_if(all, [this](std::size_t index) { return shipment_.refused.contains(index); });
  return all;
}

std::optional<std::string> RowWriter::value_of(std::size_t index, std::size_t field) const {
  std::string text;
  return write_value(table_.fields()[field], row_at(index), text) ? std::optional(text) : std::nullopt;
}

bool RowWriter::encode(std::size_t index, absl::FunctionRef<void(const void*)> write_row) {
  try {
    write_row(row_at(index));
    return true;
  } catch (const Error& error) {
    shipment_.refused.try_emplace(index, std::make_exception_ptr(Error(connection_.message(error.what()))));
    return false;
  }
}

void RowWriter::check_encoding() {
  std::string text;
  for (std::size_t index = 0; index < rows_.count; ++index, text.clear()) {
    if (deletes(index)) continue;
    encode(index, [&](const void* row) {
      for (const Field& field : table_.fields()) write_value(field, row, text);
    });
  }
}

std::optional<RowWriter::Rejection> RowWriter::attempt(Indices indices) {
  // Deferrable constraints are checked only after the last row, because a row may need a later one.
  connection_.run("SAVEPOINT part; SET CONSTRAINTS ALL DEFERRED");
  bool is_written = false;
  try {
    write(indices);
    is_written = true;
    connection_.run("SET CONSTRAINTS ALL IMMEDIATE; RELEASE part");
    return std::nullopt;
  } catch (const ServerError& error) {
    connection_.run("ROLLBACK TO part; RELEASE part");
    return Rejection{error, is_written};
  }
}

// The code of an error does not show that a value is invalid, because the types of extensions raise any code. So this
// function sends the row with EXPLAIN, which parses the values and writes nothing.
bool RowWriter::has_invalid_value(std::size_t index) {
  connection_.run("SAVEPOINT part");
  bool is_invalid = false;
  try {
    send({&index, 1}, "EXPLAIN ");
  } catch (const ServerError&) {
    is_invalid = true;
  }
  connection_.run("ROLLBACK TO part; RELEASE part");
  // This call throws if the statement fails for any values, as it does without a permission.
  table_.check_statements(connection_);
  return is_invalid;
}

// Keeps only the last row of each key, because one statement cannot change a row twice.
std::vector<std::size_t> RowWriter::last_of_each_key(Indices indices) const {
  std::vector<std::size_t> last;
  std::unordered_set<std::size_t> seen(indices.size());
  for (auto index = indices.rbegin(); index != indices.rend(); ++index) {
    if (seen.insert(key_of(*index)).second) last.push_back(*index);
  }
  std::ranges::reverse(last);
  return last;
}

// Sends each run of upserts or deletions separately. A deletion may cascade, so no upsert moves past one.
void RowWriter::write(Indices indices) {
  if (table_.takes_copy()) return copy(indices);
  for (auto begin = indices.begin(); begin != indices.end();) {
    const auto end =
        std::find_if(begin, indices.end(), [&](std::size_t index) { return deletes(index) != deletes(*begin); });
    send(last_of_each_key({begin, end}));
    begin = end;
  }
}

void RowWriter::copy(Indices indices) {
  connection_.copy(table_.copy_statement(), [&](std::string& text) {
    const auto write_line = [&](const void* row) {
      for (const Field& field : table_.fields()) {
        const std::size_t begin = text.size();
        // write_value() returns false for NULL, which COPY spells as \N.
        if (write_value(field, row, text)) {
          escape_for_copy(text, begin);
        } else {
          text += "\\N";
        }
        text += '\t';
      }
      text.back() = '\n';
    };
    for (; !indices.empty() && text.size() < kCopyPieceBytes; indices = indices.subspan(1)) {
      const std::size_t begin = text.size();
      // A refused row may have left a part of its line.
      if (!encode(indices.front(), write_line)) text.resize(begin);
    }
    return !indices.empty();
  });
}

// Sends the rows as INSERT or DELETE statements that begin with `prefix`. The rows are all deletions, or none is.
void RowWriter::send(Indices indices, const char* prefix) {
  const bool are_deleted = deletes(indices.front());
  const std::vector<std::size_t>& fields = are_deleted ? table_.key() : all_fields_;
  const std::size_t most_values =
      std::min(are_deleted ? kMostDeleteRows : kMostInsertRows, kMostParameters / fields.size()) * fields.size();
  while (!indices.empty()) {
    std::string text;
    // `text` has the parameters of one statement, each with a final NUL. `offsets` has their starts, or nothing for
    // NULL.
    std::vector<std::optional<std::size_t>> offsets;
    const auto write_values = [&](const void* row) {
      for (const std::size_t field : fields) {
        const std::size_t begin = text.size();
        offsets.push_back(write_value(table_.fields()[field], row, text) ? std::optional(begin) : std::nullopt);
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
    if (const std::size_t rows = values.size() / fields.size(); rows > 0)
      connection_.ask(prefix + (are_deleted ? table_.delete_statement(rows) : table_.insert_statement(rows)), values);
  }
}

}  // namespace penstock::postgres
