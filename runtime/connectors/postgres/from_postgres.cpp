// Implements from_postgres(), the source that emits the rows of a query. This file decides which rows are new, and
// where the source continues after an outage or a restart. That depends on two options:
//
// - If `position` names a column whose values grow, a PositionFilter chooses the rows after the last emitted value.
// - If `refresh` repeats the query and `position` is not set, the node compares a digest (a hash) of each row with
//   those of the previous result. It emits the rows that are new or have changed.
// - With neither option, the query has one result. When the source continues, it skips as many rows as it has emitted.
//
// A ResultCursor fetches each result in *pieces* of some rows. Snapshots save the source's Progress, which has its
// Position (how far it has read) and its Origin (from which query and table). The folder source/ has these classes.
#include <asio/error.hpp>
#include <asio/this_coro.hpp>
#include <atomic>
#include <chrono>
#include <string_view>
#include <system_error>
#include <utility>

#include "penstock/blocking_threads.hpp"
#include "penstock/connectors/postgres.hpp"
#include "penstock/formats/json.hpp"
#include "penstock/formats/record_error.hpp"
#include "runtime/connectors/postgres/source/outages.hpp"
#include "runtime/connectors/postgres/source/position_filter.hpp"
#include "runtime/formats/names.hpp"
#include "runtime/graph/topology/topology.hpp"
#include "runtime/sources/table_refresh.hpp"
#include "runtime/state/state_context.hpp"
#include "runtime/state/state_spec.hpp"

namespace penstock::detail {

// Holds the data of one from_postgres() that outlives stop(): its query, its HealthProbe and its progress.
struct PostgresSource {
  explicit PostgresSource(postgres::Query its_query)
      : query(std::move(its_query)), health_probe(std::make_shared<HealthProbe>([address = query.address] {
          const auto end = std::chrono::steady_clock::now() + HealthProbe::kLongestProbe;
          postgres::Connection(address, [end] { return std::chrono::steady_clock::now() > end; }).open();
        })) {}

  const postgres::Query query;
  const std::shared_ptr<HealthProbe> health_probe;
  postgres::Progress progress;
  // Whether the progress is from an earlier run, and the source only fills tables of look_up(). Repeated rows do no
  // harm there, so the source may read from the beginning when it is in doubt.
  bool may_read_again = false;
};

}  // namespace penstock::detail

namespace penstock::postgres {
namespace {

constexpr std::string_view kUndefinedTable = "42P01";

// Returns the element of a dead letter, which is a JSON object with the whole text of each cell.
std::string record_of(const std::vector<Field>& fields, const Cells& cells) {
  std::string record;
  for (std::size_t i = 0; i < fields.size(); ++i) {
    const Cell& cell = cells[i];
    record.append(i == 0 ? "{" : ",").append(to_json(std::string(fields[i].member->name))).append(":");
    record += cell ? to_json(detail::is_utf8(*cell) ? *cell : detail::printable(*cell)) : "null";
  }
  return record + "}";
}

// The content of a complete result is the sum of the digests of its rows. Older states have no such sum, and an empty
// result gets a value of its own to differ from them.
constexpr std::uint64_t kUnknownContent = 0;
constexpr std::uint64_t kEmptyContent = 1;

std::uint64_t known_content(std::uint64_t sum) { return sum == kUnknownContent ? kEmptyContent : sum; }

// Runs the query, and returns the content of its result.
std::uint64_t content_of_result(ResultCursor& cursor) {
  std::uint64_t content = 0;
  for (Piece piece = cursor.first({});; piece = cursor.next()) {
    for (const ResultRow& row : piece.rows) content += digest_of(row.cells).summand();
    if (piece.is_last) return known_content(content);
  }
}

// Reads for one source from start() to stop(). Its functions run on the loop's thread, and only the blocking calls of
// the ResultCursor run on thread_. The Progress moves in take(), one row at a time, so it never includes a row that was
// only fetched. The source's coroutine calls next() to fetch a piece, take() for each of its rows, and then
// finish_step().
class QueryReader final : public detail::PostgresReader {
  using Risk = detail::Risk;

 public:
  QueryReader(std::shared_ptr<detail::PostgresSource> source, const detail::Shape& row, detail::CoroutineNode& node)
      : source_(std::move(source)),
        query_(source_->query),
        progress_(source_->progress),
        may_read_again_(std::exchange(source_->may_read_again, false)),
        node_(node),
        loop_(node.context().domain->shared_loop()),
        warn_(node),
        outages_(node.name(), query_, *source_->health_probe),
        cursor_(query_, row, [this] { return is_cancelled_.load(); }) {
    if (!only_refreshes()) adopt_progress();
  }
  ~QueryReader() override { is_cancelled_ = true; }
  QueryReader(const QueryReader&) = delete;
  QueryReader& operator=(const QueryReader&) = delete;

  asio::awaitable<Step> next() override {
    // The source has emitted its only result before, so it ends without rows.
    if (!only_refreshes() && progress_.position.is_complete) co_return co_await check_complete_result();
    // The flag stays false if the fetch fails, so that the next call runs the query again.
    const bool is_first = !std::exchange(is_in_result_, false);
    // There is no filter before the first result since start().
    RowRange range = query_.has_position() ? range_after(progress_, !filter_) : RowRange();
    range.awaits_writers = query_.has_position() && continues_later();
    const auto fetch = [this, is_first, range] { return is_first ? cursor_.first(range) : cursor_.next(); };
    piece_ = {};
    try {
      piece_ = co_await thread_.call(loop_, fetch);
    } catch (const Error& error) {
      co_return Step{.pause = outages_.failed(error, loop_->now())};
    }
    // A cancelled coroutine would take a row, but not get to emit it.
    const auto state = co_await asio::this_coro::cancellation_state;
    if (state.cancelled() != asio::cancellation_type::none) throw std::system_error(asio::error::operation_aborted);
    if (is_first) begin_result();
    co_return after_piece();
  }

  // Moves the progress past one row of the piece, and converts the row into `element`. Returns false if there is
  // nothing to emit, because a refresh has found the row unchanged, or because the row has failed.
  bool take(std::size_t index, void* element) override {
    if (node_.life()->closed()) throw std::system_error(asio::error::operation_aborted);
    const ResultRow& row = piece_.rows[index];
    if (only_refreshes()) return node_.is_new_row(digest_of(row.cells).value()) && read(row.cells, element);
    if (query_.has_position()) {
      advance(progress_, row);
    } else {
      pass(row);
      progress_.position.rows = passed_.rows;
      progress_.position.digest = passed_.digest;
    }
    return read(row.cells, element);
  }

  // Records the end of a result, after the rows of its last piece were emitted.
  void finish_step() override {
    if (!piece_.is_last) return;
    // look_up() drops its old rows a moment after the first result.
    if (!std::exchange(may_read_again_, false)) progress_.origin.is_reloading = false;
    if (query_.has_position()) return;
    if (only_refreshes()) return node_.end_refresh();
    progress_.position.is_complete = true;
    progress_.origin.content = known_content(passed_.content);
  }

 private:
  // Returns whether the option `refresh` is set and the option `position` is not.
  bool only_refreshes() const { return query_.repeats() && !query_.has_position(); }

  // Returns whether a further query may continue at the position.
  bool continues_later() const { return query_.repeats() || node_.snapshotter() != nullptr; }

  // Makes the source read from the beginning. A table of look_up() learns that all of its rows will come again.
  void rewind() {
    progress_.rewind();
    if (!may_read_again_) return;
    progress_.origin.is_reloading = true;
    detail::announce_whole_table(node_);
  }

  // Checks that the saved progress fits the present query and options. It rewinds or throws if it does not. An
  // incomplete result without a position needs no check here, because drop_emitted() compares its rows.
  void adopt_progress() {
    Position& position = progress_.position;
    const bool has_other_query = progress_.origin.query != 0 && progress_.origin.query != query_.digest;
    const bool has_other_column = position.column != query_.options.position;
    // A source that only fills tables of look_up() continues only if it has a position, the query and the column are
    // the same, and no earlier reload is unfinished.
    if (may_read_again_ &&
        (!query_.has_position() || has_other_query || has_other_column || progress_.origin.is_reloading))
      rewind();
    if (has_other_column && progress_.has_begun()) {
      throw Unavailable(query_.address.subject +
                        ": its option position has changed. Undo that, or start afresh with PENSTOCK_START_AFRESH=1");
    }
    position.column = query_.options.position;
    if (has_other_query && position.is_complete) {
      warn_.refuse(Risk::kChangedProgram,
                   "would emit nothing, because it has read the whole result of another query in an earlier run. " +
                       warn_.how_to_read_again());
      progress_.origin.content = kUnknownContent;
    }
    if (has_other_query && position.value) {
      warn_.refuse(Risk::kChangedProgram, "has another query than in the last run, and would skip its rows before " +
                                              position.column + " = " + detail::quoted_start(*position.value) + ". " +
                                              warn_.how_to_read_again());
    }
    progress_.origin.query = query_.digest;
  }

  // Refuses a finite job that would repeat the results of an earlier run, although the query has other rows now. A live
  // job has used the query only as its beginning, and needs neither its table nor its server again.
  asio::awaitable<Step> check_complete_result() {
    if (!detail::is_in_finite_job(node_)) co_return Step{.is_end = true};
    const auto read = [this] { return content_of_result(cursor_); };
    std::uint64_t content = kUnknownContent;
    try {
      content = co_await thread_.call(loop_, read);
    } catch (const Error& error) {
      // A table may be dropped after it was read, as a file may be archived.
      const auto* const answer = dynamic_cast<const ServerError*>(&error);
      if (answer != nullptr && answer->code() == kUndefinedTable) co_return Step{.is_end = true};
      co_return Step{.pause = outages_.failed(error, loop_->now())};
    }
    outages_.succeeded();
    if (progress_.origin.content != kUnknownContent && progress_.origin.content != content) {
      warn_.refuse(Risk::kChangedInput,
                   "has read its whole result in an earlier run, but the query has other rows now. To read only the "
                   "new rows in later runs, set the option position, and take one of the next two steps. " +
                       warn_.how_to_read_again());
    }
    // The next run compares with this result, so the user needs to accept a change only once.
    progress_.origin.content = content;
    co_return Step{.is_end = true};
  }

  // Prepares for a new result after its first piece has arrived. With a position, it refuses to miss rows, and makes
  // the filter.
  void begin_result() {
    passed_ = {};
    const TableInspection& inspection = piece_.inspection;
    if (only_refreshes()) node_.begin_refresh();
    // If the cursor has found by counting that the table is unchanged, the result has no rows to filter.
    if (!query_.has_position() || inspection.is_unchanged) return;
    if (!filter_ && inspection.selection->plan().is_limited && continues_later()) {
      warn_.refuse(
          Risk::kLostInput,
          "may never read some rows, because the LIMIT or OFFSET of its query applies before the position does. "
          "Remove it: the source reads a large result piece by piece");
    }
    if (inspection.has_null_position)
      warn_.refuse(Risk::kLostInput,
                   "would skip rows whose position is NULL. Give them a position, or let the query leave them out");
    filter_ = std::make_unique<PositionFilter>(query_, progress_, inspection, warn_, may_read_again_);
  }

  // Removes the rows that must not be emitted from the fetched piece, and returns the step for the others.
  Step after_piece() {
    if (only_refreshes()) {
      passed_.rows += piece_.rows.size();
      query_.check_limit(passed_.rows, "are in the result");
    } else if (!query_.has_position()) {
      drop_emitted();
    } else if (!piece_.inspection.is_unchanged && !filter_->keep_new(piece_)) {
      // The position is not valid for this table. An empty step makes next() run the query from the beginning.
      rewind();
      piece_ = {};
      return {};
    }
    // Rows that come again do not show that the source gets further than before an outage.
    if (piece_.is_last || (!only_refreshes() && !piece_.rows.empty())) outages_.succeeded();
    is_in_result_ = !piece_.is_last;
    if (piece_.is_last && query_.repeats())
      return {.rows = piece_.rows.size(), .is_caught_up = true, .pause = query_.options.refresh};
    return {.rows = piece_.rows.size(), .is_end = piece_.is_last};
  }

  // Adds a row that is emitted or skipped to passed_.
  void pass(const ResultRow& row) {
    ++passed_.rows;
    passed_.digest = digest_of(row.cells, passed_.digest).value();
    passed_.content += digest_of(row.cells).summand();
  }

  // Skips the rows that were emitted before, for a query without a position. Throws Unavailable if they have changed.
  void drop_emitted() {
    const Position& position = progress_.position;
    auto first = piece_.rows.begin();
    while (first != piece_.rows.end() && passed_.rows < position.rows) pass(*first++);
    // The rows have changed if the result ends before all of them have come, or if they have another digest.
    if (passed_.rows < position.rows ? piece_.is_last : passed_.digest != position.digest) {
      throw Unavailable(
          query_.address.subject + ": it cannot continue, because the first " + std::to_string(position.rows) +
          " rows of the result have changed. Use ORDER BY or the option position, and run the program again. "
          "With persist(), start afresh with PENSTOCK_START_AFRESH=1");
    }
    piece_.rows.erase(piece_.rows.begin(), first);
  }

  // Converts the cells into the members of `element`. If one does not fit, the row fails under the node's error policy,
  // and the function returns false.
  bool read(const Cells& cells, void* element) {
    const std::vector<Field>& fields = piece_.inspection.selection->fields();
    for (std::size_t i = 0; i < fields.size(); ++i) {
      try {
        const Cell& cell = cells[i];
        if (!piece_.inspection.is_utf8 && cell && !detail::is_utf8(*cell))
          throw Error("it cannot be converted to UTF-8. Correct it in the table");
        read_value(fields[i], cell, element);
      } catch (const Error& error) {
        refuse(cells, std::string(fields[i].member->name), error.what());
        return false;
      }
    }
    return true;
  }

  // Passes a row that cannot be converted to the node's error policy, as a RecordError.
  void refuse(const Cells& cells, const std::string& member, const char* why) {
    const std::string message =
        query_.address.subject + ": cannot read '" + member + "' in the row " + text_of(cells) + ": " + why;
    const std::string record = record_of(piece_.inspection.selection->fields(), cells);
    detail::Delivery delivery;
    node_.give_up(std::make_exception_ptr(RecordError(message, record, "", 0, member)), record, delivery);
    detail::report_when_over(node_, std::move(delivery));
  }

  // Sums up the rows of the current result that were emitted or skipped. `digest` depends on their order, and `content`
  // does not.
  struct Passed {
    std::uint64_t rows = 0;
    std::uint64_t digest = 0;
    std::uint64_t content = 0;
  };

  const std::shared_ptr<detail::PostgresSource> source_;
  const Query& query_;
  Progress& progress_;
  bool may_read_again_;  // until the end of the first result
  detail::CoroutineNode& node_;
  const std::shared_ptr<Loop> loop_;
  SourceWarnings warn_;
  SourceOutages outages_;
  Piece piece_;
  // Whether the current result has further pieces. Otherwise next() runs the query again.
  bool is_in_result_ = false;
  std::unique_ptr<PositionFilter> filter_;  // for the current result
  Passed passed_;                           // in the current result
  std::atomic<bool> is_cancelled_{false};
  ResultCursor cursor_;
  BlockingThreads thread_;  // declared last, so that it is destroyed first
};

}  // namespace
}  // namespace penstock::postgres

namespace penstock::detail {

std::shared_ptr<PostgresSource> postgres_source(const std::string& connection, const std::string& query,
                                                const FromPostgresOptions& options) {
  return std::make_shared<PostgresSource>(postgres::Query(connection, query, options));
}

CoroutineOptions postgres_node_options(const std::shared_ptr<PostgresSource>& source) {
  const auto saves = [source](SavedState& saved) {
    if (StateSpec* const spec = spec_of(saved)) spec->health_probe = source->health_probe;
    if (saved.is_loading()) source->may_read_again = context_of(saved).may_read_again;
    source->progress.saves(saved);
  };
  return {.loop = source->query.options.loop,
          .finite = !source->query.repeats(),
          .kind = "from_postgres",
          .saves = saves,
          .begins_again = true};
}

std::unique_ptr<PostgresReader> PostgresReader::make(std::shared_ptr<PostgresSource> source, const Shape& row,
                                                     CoroutineNode& node) {
  return std::make_unique<postgres::QueryReader>(std::move(source), row, node);
}

}  // namespace penstock::detail
