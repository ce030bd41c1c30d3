#include "runtime/connectors/postgres/result_cursor.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "runtime/formats/names.hpp"

namespace penstock::postgres {
namespace {

constexpr int kMostPieceRows = 2048;
constexpr std::size_t kPieceBytes = std::size_t{2} << 20;

// Back-pressure can keep the transaction idle. A scan must start at the same row each time.
constexpr const char* kBeginReading =
    "BEGIN READ ONLY; SET LOCAL datestyle = ISO; SET LOCAL timezone = 'UTC'; SET LOCAL extra_float_digits = 3; "
    "SET LOCAL bytea_output = hex; SET LOCAL idle_in_transaction_session_timeout = 0; "
    "SET LOCAL synchronize_seqscans = off; SET LOCAL cursor_tuple_fraction = 1";

}  // namespace

void ResultCursor::open(const std::optional<std::string>& after) {
  connection_.open();
  connection_.run(kBeginReading);
  const std::string from = " FROM (" + query_.text + "\n) AS q";
  const Result empty = connection_.ask("SELECT *" + from + " LIMIT 0");
  std::vector<std::string> columns(static_cast<std::size_t>(PQnfields(empty.get())));
  for (std::size_t i = 0; i < columns.size(); ++i) columns[i] = PQfname(empty.get(), static_cast<int>(i));
  fields_ = match_columns(row_, columns, query_.address.subject);
  std::string select = "DECLARE result NO SCROLL CURSOR FOR SELECT ";
  for (Field& field : fields_) {
    const Oid type = PQftype(empty.get(), static_cast<int>(field.column));
    const std::string& name = columns[field.column];
    select.append(&field == &fields_.front() ? "" : ", ");
    select.append(conversions_.for_reading(field, type, name, "q." + quoted_name(name)));
  }
  const std::string& position = query_.options.position;
  if (position.empty()) return static_cast<void>(connection_.ask(select + from));
  if (std::ranges::find(columns, position) == columns.end())
    throw Error(query_.address.subject + ": the result has no column " + detail::quoted_start(position) +
                " for its position");
  const std::string column = "q." + quoted_name(position);
  select += ", " + column + from + (after ? " WHERE " + column + " > $1" : "") + " ORDER BY " + column;
  after ? connection_.ask(select, std::array{after->c_str()}) : connection_.ask(select);
}

ResultCursor::Piece ResultCursor::fetch(const std::optional<std::string>& after) {
  if (!std::exchange(is_open_, false)) open(after);
  const Result result = connection_.ask("FETCH " + std::to_string(piece_rows_) + " FROM result");
  const int rows = PQntuples(result.get());
  Piece piece{{}, fields_, rows < piece_rows_};
  std::size_t bytes = 0;
  for (int row = 0; row < rows; ++row) {
    Cells& cells = piece.rows.emplace_back(static_cast<std::size_t>(PQnfields(result.get())));
    for (int column = 0; std::cmp_less(column, cells.size()); ++column) {
      if (PQgetisnull(result.get(), row, column) == 0)
        bytes += cells[static_cast<std::size_t>(column)].emplace(cell_of(result, row, column)).size();
    }
  }
  piece_rows_ = std::clamp(bytes > kPieceBytes ? piece_rows_ / 2 : 2 * piece_rows_, 1, kMostPieceRows);
  if (piece.is_last) connection_.run("COMMIT");
  is_open_ = !piece.is_last;
  return piece;
}

}  // namespace penstock::postgres
