// Reads the result of a from_postgres() piece by piece. The calls block.
#pragma once

#include <chrono>
#include <condition_variable>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "penstock/detail/mutex.hpp"
#include "runtime/connectors/postgres/source/selection.hpp"
#include "runtime/connectors/postgres/source/storage.hpp"

namespace penstock::postgres {

// The rows that a query with a position asks for.
struct RowRange {
  std::optional<std::string> position;
  std::optional<std::string> floor;  // the least position to read
  // If not 0, the rows are only counted as long as there are so many from the position on, and the storage is the same.
  std::uint64_t known_rows = 0;
  Storage storage = {};
};

// The findings of the cursor at the start of a result.
struct TableInspection {
  std::shared_ptr<const Selection> selection;
  Storage storage = {};
  bool is_utf8 = true;                      // the database
  bool is_unchanged = false;                // see RowRange::known_rows
  bool has_only_older_rows = false;         // there are rows below the floor, but none from there to the position
  bool has_null_position = false;           // not each query looks for that
  std::optional<ResultRow> first_row = {};  // of those older rows, if the sequence has been restarted
};

struct Piece {
  std::vector<ResultRow> rows;
  TableInspection survey;
  bool is_last = false;
};

class ResultCursor {
 public:
  ResultCursor(const Query& query, const detail::Shape& row, std::function<bool()> is_cancelled);
  ~ResultCursor();
  ResultCursor(const ResultCursor&) = delete;
  ResultCursor& operator=(const ResultCursor&) = delete;

  // Runs the query.
  Piece first(const RowRange& range);
  // Do not call it after the last piece or an exception.
  Piece next();
  // Does not run the query.
  Storage storage();

 private:
  void begin() PENSTOCK_REQUIRES(mutex_);
  bool is_unchanged(const RowRange& range) PENSTOCK_REQUIRES(mutex_);
  std::uint64_t count(const std::string& condition, const std::vector<const char*>& values, std::uint64_t most)
      PENSTOCK_REQUIRES(mutex_);
  Piece fetch() PENSTOCK_REQUIRES(mutex_);
  void mark_groups(std::vector<Cells>& fetched, Piece& piece) PENSTOCK_REQUIRES(mutex_);
  void finish(Piece& piece) PENSTOCK_REQUIRES(mutex_);
  void give_way() PENSTOCK_REQUIRES(mutex_);
  void watch();

  const Query& query_;
  const detail::Shape& row_;
  detail::Mutex mutex_;
  Connection connection_ PENSTOCK_GUARDED_BY(mutex_);
  Conversions conversions_ PENSTOCK_GUARDED_BY(mutex_);
  TableInspection survey_ PENSTOCK_GUARDED_BY(mutex_);
  std::optional<ResultRow> held_ PENSTOCK_GUARDED_BY(mutex_);  // until the next row shows whether its group ends
  std::string held_group_ PENSTOCK_GUARDED_BY(mutex_);
  int piece_rows_ PENSTOCK_GUARDED_BY(mutex_);
  int most_piece_rows_ PENSTOCK_GUARDED_BY(mutex_);
  std::chrono::steady_clock::time_point next_look_for_null_ PENSTOCK_GUARDED_BY(mutex_);
  bool sees_locks_ PENSTOCK_GUARDED_BY(mutex_) = false;
  bool holds_locks_ PENSTOCK_GUARDED_BY(mutex_) = false;
  std::chrono::steady_clock::time_point next_look_ PENSTOCK_GUARDED_BY(mutex_);
  std::exception_ptr failure_ PENSTOCK_GUARDED_BY(mutex_);  // of the watcher
  bool is_closed_ PENSTOCK_GUARDED_BY(mutex_) = false;
  std::condition_variable closed_;
  std::thread watcher_;  // the stream may block its loop, so a timer would not do
};

// Whether the server has cancelled a statement, as after its statement_timeout.
bool is_timeout(const Error& outage);

}  // namespace penstock::postgres
