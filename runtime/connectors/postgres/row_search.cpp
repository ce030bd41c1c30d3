// Finds the rows that have made PostgreSQL reject a batch of to_postgres(), so that the other rows can be written.
//
// The search halves the batch until each rejected row is alone, so each row is judged after all good rows before it.
//
// A rejected row may only lack another row, as when an order comes before its customer. If another sink may write the
// missing row, the search postpones the rejected row as long as the outbox allows that. Otherwise the row becomes a
// *suspect*. After the rest of the batch, the search tries the suspects again: all together, and then alone and in
// small groups. It refuses those that still fail.
#include "runtime/connectors/postgres/row_search.hpp"

#include <algorithm>
#include <map>
#include <unordered_map>
#include <unordered_set>

#include "penstock/log.hpp"

namespace penstock::postgres {
namespace {

// At most this many consecutive rows are tried as a group, such as the lines of a booking that must balance.
constexpr std::size_t kLargestGroup = 8;
// At most this many rows are written to tell suspects apart.
constexpr std::size_t kMostRetriedRows = 2'000'000;
// A stray row has no partition, because its key is NULL or before the oldest one. If a batch has more than this many, a
// partition is probably missing, which counts as an outage.
constexpr std::size_t kMostStrayRows = 9;

bool violates_foreign_key(const ServerError& error) { return error.code() == "23503" || error.code() == "23001"; }
// Returns whether the row violates a unique or an exclusion constraint.
bool collides(const ServerError& error) { return error.code() == "23505" || error.code() == "23P01"; }
// Returns whether a row may succeed after another sink has written its rows. A trigger may look into any table.
bool may_need_other_table(const ServerError& error) {
  return violates_foreign_key(error) || error.code().starts_with("P0");
}

// Holds the state of one search. It runs on the sink's thread within the open transaction, where the rows of each
// successful attempt stay written.
class RowSearch {
 public:
  RowSearch(Connection& connection, const Table& table, RowWriter& writer, detail::Shipment& shipment)
      : connection_(connection), table_(table), writer_(writer), shipment_(shipment) {}

  void run() {
    writer_.check_encoding();
    // First, write the good rows, and judge each row that the server rejects alone.
    halve(writer_.remaining());
    if (!stray_rows_.empty()) detail::log(LogLevel::kWarning, "postgres", stray_rows_.front() + " That row fails");
    // A suspect may depend on a postponed row, so the suspects wait too.
    if (!shipment_.postponed.empty()) {
      for (const std::size_t index : suspects()) shipment_.postpone(index);
      return postpone_later_rows_of_keys();
    }
    drop_replaced_suspects();
    // The other rows are written now, so try the suspects again. attempt() returns an error, or nothing on success.
    if (suspects_.empty() || !writer_.attempt(suspects())) return;
    retry_in_groups();
    blame_by_message();
  }

 private:
  struct Suspect {
    // The server's error for this row alone.
    std::string message;
    // Whether a later row of the same batch could make this row valid.
    bool may_need_later_row = false;
    // Whether the row may be valid only together with the next suspects.
    bool may_need_group = false;
  };

  std::vector<std::size_t> suspects() const {
    std::vector<std::size_t> indices(suspects_.size());
    std::ranges::transform(suspects_, indices.begin(), [](const auto& entry) { return entry.first; });
    return indices;
  }

  void refuse(std::size_t index, const std::string& message) {
    shipment_.refused.try_emplace(index, std::make_exception_ptr(Error(message)));
    suspects_.erase(index);
  }

  // Writes the rows, and if the server rejects them, each half in turn, down to single rows. It leaves out the rows
  // that have the key of a postponed row. When the outbox sends a batch for the first time, one postponed row is enough
  // to make it wait, so the search then stops early.
  void halve(std::vector<std::size_t> indices) {
    const bool is_first_attempt = shipment_.patience == detail::Shipment::Patience::kFirstAttempt;
    std::erase_if(indices, [this](std::size_t index) { return postponed_keys_.contains(writer_.key_of(index)); });
    if (indices.empty() || (is_first_attempt && !shipment_.postponed.empty())) return;
    const auto rejection = writer_.attempt(indices);
    if (!rejection) return;
    if (is_first_attempt && may_need_other_table(rejection->error) && shipment_.postpone(indices.front())) return;
    if (indices.size() == 1) return judge(indices.front(), *rejection);
    const auto middle = indices.begin() + std::ssize(indices) / 2;
    halve({indices.begin(), middle});
    halve({middle, indices.end()});
  }

  // Decides whether a row that was rejected alone is postponed, becomes a suspect, or is refused.
  void judge(std::size_t index, const RowWriter::Rejection& rejection) {
    const ServerError& error = rejection.error;
    // An error that no value of the row explains is the fault of the setup, and ends the search.
    if (!error.is_of_row() && !writer_.has_invalid_value(index)) throw Error(error.what());
    check_table(index, error);
    // This function of the server raises the error that no partition takes the row.
    if (error.field(PG_DIAG_SOURCE_FUNCTION) == "ExecFindPartition") note_stray_row(error.what());
    const bool is_foreign = violates_foreign_key(error);
    // An earlier row that is not written yet might have removed the value with which this row collides.
    const bool follows_suspect = collides(error) && (!suspects_.empty() || !postponed_keys_.empty());
    if (may_need_other_table(error) && shipment_.postpone(index)) {
      postponed_keys_.insert(writer_.key_of(index));
    } else if (is_foreign || rejection.is_deferred || follows_suspect) {
      // The two flags are may_need_later_row and may_need_group. A later row of this batch can satisfy a foreign key
      // only if the table refers to itself.
      suspects_[index] = {error.what(), !is_foreign || table_.base().refers_to_itself, !is_foreign && !collides(error)};
    } else {
      refuse(index, error.what());
    }
  }

  // Throws if the table has caused the error. The answer is the same for all rows that violate one constraint, so the
  // server is asked only once for each.
  void check_table(std::size_t index, const ServerError& error) {
    const std::string rule = error.field(PG_DIAG_CONSTRAINT_NAME) + '\0' + error.field(PG_DIAG_COLUMN_NAME);
    // `rule` has only its separator if the error names neither a constraint nor a column. Such errors are always
    // checked.
    if (writer_.deletes(index) || (rule.size() > 1 && !checked_rules_.insert(rule).second)) return;
    table_.base().check_own_fault(connection_, error,
                                  [&](std::size_t field) { return writer_.value_of(index, field); });
  }

  void note_stray_row(const std::string& message) {
    stray_rows_.push_back(message);
    if (stray_rows_.size() > kMostStrayRows)
      throw Unavailable(message + " Create that partition, or a default partition");
  }

  // Also postpones the rows that follow a postponed row with the same key, because the rows of one key keep their
  // order.
  void postpone_later_rows_of_keys() {
    const std::unordered_set<std::size_t> rows(shipment_.postponed.begin(), shipment_.postponed.end());
    std::unordered_set<std::size_t> keys;
    for (const std::size_t index : writer_.remaining()) {
      if (rows.contains(index)) keys.insert(writer_.key_of(index));
      if (keys.contains(writer_.key_of(index))) shipment_.postpone(index);
    }
  }

  // Forgets each suspect that a later row with its key has replaced, or refuses it if it is a deletion. It also refuses
  // the suspects that no later row can help.
  void drop_replaced_suspects() {
    if (suspects_.empty()) return;
    std::unordered_map<std::size_t, std::size_t> last_written;
    for (const std::size_t index : writer_.remaining()) {
      if (!suspects_.contains(index)) last_written[writer_.key_of(index)] = index;
    }
    for (const std::size_t index : suspects()) {
      const bool is_replaced = last_written[writer_.key_of(index)] > index;
      if (is_replaced && !writer_.deletes(index)) {
        suspects_.erase(index);
      } else if (is_replaced || !suspects_[index].may_need_later_row) {
        refuse(index, suspects_[index].message);
      }
    }
  }

  // Tries each suspect again, first alone, and then together with the next suspects if that can help.
  void retry_in_groups() {
    const std::vector<std::size_t> all = suspects();
    // A group begins at the first row of `rest`, and grows until it is written or has reached its limit.
    for (Indices rest = all; !rest.empty(); rest = rest.subspan(1)) {
      for (std::size_t size = 1; size <= std::min(kLargestGroup, rest.size()) && suspects_.contains(rest.front());
           ++size) {
        if (const auto rejection = writer_.attempt(rest.first(size))) {
          if (size == 1) suspects_[rest.front()].message = rejection->error.what();
          if (!suspects_[rest.front()].may_need_group) break;
        } else {
          for (const std::size_t index : rest.first(size)) suspects_.erase(index);
        }
      }
    }
    drop_replaced_suspects();
  }

  // Refuses suspects until the remaining ones can be written. The server's message names the value at fault. So a row
  // is guilty if it gets the same message alone as with all others.
  void blame_by_message() {
    for (std::size_t retried = 0; !suspects_.empty(); retried += suspects_.size()) {
      const std::vector<std::size_t> all = suspects();
      const auto rejection = writer_.attempt(all);
      if (!rejection) return;
      const auto matches = [&](std::size_t index) { return suspects_[index].message == rejection->error.what(); };
      // If no message matches, or the search has taken too long, all remaining suspects are refused.
      const bool can_tell = retried < kMostRetriedRows && std::ranges::any_of(all, matches);
      for (const std::size_t index : all) {
        if (!can_tell || matches(index)) refuse(index, suspects_[index].message);
      }
    }
  }

  Connection& connection_;
  const Table& table_;
  RowWriter& writer_;
  detail::Shipment& shipment_;
  std::map<std::size_t, Suspect> suspects_;
  std::unordered_set<std::size_t> postponed_keys_;
  // The constraints and columns about which check_table() has asked the server.
  std::unordered_set<std::string> checked_rules_;
  std::vector<std::string> stray_rows_;  // the error message of each stray row
};

}  // namespace

void search_bad_rows(Connection& connection, const Table& table, RowWriter& writer, detail::Shipment& shipment) {
  RowSearch(connection, table, writer, shipment).run();
}

}  // namespace penstock::postgres
