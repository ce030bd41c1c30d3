// Carries the elements of exchange() between shards through tables in PostgreSQL. A shard writes its batches
// (*letters*) in the transaction of a snapshot, and the receiving shard polls for them on a separate connection.
#include "runtime/connectors/postgres/state/mail.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "penstock/log.hpp"
#include "runtime/connectors/postgres/state/binary_rows.hpp"
#include "runtime/state/lease.hpp"

namespace penstock::postgres {
namespace {

// One COPY sends about this many bytes. A statement must be much shorter than takeover_after, the time after which a
// silent copy loses its shard.
constexpr std::size_t kMailPerStatement = std::size_t{4} << 20;

// The mailbox checks the size of the table this often. It warns if the table has at least kLeastBloatedBytes, and
// kBloatFactor times as many bytes as its unread mail.
constexpr std::chrono::seconds kBetweenSizeChecks{5};
constexpr std::uint64_t kLeastBloatedBytes = std::uint64_t{64} << 20;
constexpr std::uint64_t kBloatFactor = 10;

// This query returns a row only for shard 0, so that only one copy warns. The row has the size of the table, the unread
// mail of all streams, and the process with an old transaction.
constexpr const char* kMailSizes = R"(
  SELECT pg_total_relation_size('penstock_mail'),
    (SELECT greatest(sum(out - came), 0) FROM penstock_exchanges, unnest(sent, taken) AS channel (out, came)),
    (SELECT pid FROM pg_stat_activity WHERE xact_start < now() - interval '1 minute' AND datname = current_database()
      AND backend_type = 'client backend' ORDER BY xact_start LIMIT 1)
  FROM penstock_states WHERE id = $1 AND shard = 0)";

// In this join, the shard with the id $1 is `own`, and all shards of its stream are `peer`.
constexpr const char* kOwnAndPeers =
    "penstock_states own JOIN penstock_states peer ON own.id = $1 AND own.shard >= 0 AND peer.name = own.name AND "
    "peer.shard BETWEEN 0 AND own.shards - 1 ";
// This condition selects the letters of the node $2 to `own`, from the positions $3 to before $4.
constexpr const char* kLettersBetween =
    "WHERE m.state = peer.id AND m.node = $2 AND m.target = own.shard AND "
    "m.position >= ($3::bigint[])[peer.shard + 1] AND m.position < ($4::bigint[])[peer.shard + 1]";

std::string array_of_positions(const std::vector<std::uint64_t>& positions) {
  std::string text;
  for (const std::uint64_t position : positions) text += (text.empty() ? "" : ",") + std::to_string(position);
  return "{" + text + "}";
}

// Converts rows that each have a shard and its two positions. The shards without a row have sent and taken nothing.
detail::MailPositions positions_in(const Result& rows, std::size_t shards) {
  detail::MailPositions all{std::vector<std::uint64_t>(shards), std::vector<std::uint64_t>(shards)};
  for (int row = 0; row < PQntuples(rows.get()); ++row) {
    const std::size_t shard = number_in_cell(rows, row, 0);
    if (shard >= shards) continue;
    all.sent[shard] = number_in_cell(rows, row, 1);
    all.taken[shard] = number_in_cell(rows, row, 2);
  }
  return all;
}

// Writes the letters with COPY. It skips those before the positions `from`, which an earlier snapshot has committed.
void insert_letters(StateSession& session, std::uint64_t state, const detail::MailChanges& mail,
                    const std::vector<std::uint64_t>& from) {
  constexpr unsigned kColumns = 5;
  std::string rows;
  const auto flush = [&] {
    session.copy("COPY penstock_mail (state, node, target, position, bytes) FROM STDIN (FORMAT binary)",
                 std::exchange(rows, "") + kEndOfBinaryRows);
  };
  for (const auto& letter : mail.letters) {
    if (letter->position < from[letter->peer]) continue;
    begin_binary_row(rows, kColumns);
    add_binary_cell(rows, state, 4);
    add_binary_cell(rows, mail.node);
    add_binary_cell(rows, letter->peer, 4);
    add_binary_cell(rows, letter->position, 8);
    add_binary_cell(rows, letter->bytes);
    if (rows.size() >= kMailPerStatement) flush();
  }
  if (!rows.empty()) flush();
}

Address address_of_mailbox(const detail::StateClaim& claim) {
  Address address(claim.subject, claim.address);
  address.needs_primary = true;
  return address;
}

// Reads the committed letters to one shard, and connects again after an outage. It checks the lease before and after
// each query, and notes each letter in ReadLetters. The functions block. Only cancel() may be called from another
// thread.
class PostgresMailbox final : public detail::Mailbox {
 public:
  PostgresMailbox(const detail::StateClaim& claim, std::uint64_t state, std::shared_ptr<detail::Lease> lease,
                  std::shared_ptr<ReadLetters> read)
      : state_(std::to_string(state)),
        shards_(claim.shards),
        lease_(std::move(lease)),
        read_(std::move(read)),
        session_(
            address_of_mailbox(claim), [this] { return is_cancelled_.load(); }, [](Duration /*sent*/) {}) {}

  // Returns how far each shard has sent mail to this one, and how far it has taken the mail from this one.
  detail::MailPositions look(const std::string& node) override {
    const Result rows = ask("EXECUTE look(" + state_ + ", '" + absl::BytesToHexString(node) + "')", {}, false);
    if (PQntuples(rows.get()) == 0)
      throw detail::ShardReplaced(session_.message("the state of this shard was replaced"));
    warn_if_bloated();
    return positions_in(rows, shards_);
  }

  // Returns the letters to this shard between these positions, which have an entry for each sender. The result comes in
  // the binary format. Its column xmin identifies the transaction that has written a letter.
  std::vector<detail::Letter> fetch(const std::string& node, const std::vector<std::uint64_t>& from,
                                    const std::vector<std::uint64_t>& to) override {
    const Result rows = ask(std::string("SELECT peer.shard, m.position, m.bytes, m.xmin FROM penstock_mail m, ") +
                                kOwnAndPeers + kLettersBetween,
                            {state_, node, array_of_positions(from), array_of_positions(to)}, true);
    std::vector<detail::Letter> letters;
    letters.reserve(static_cast<std::size_t>(PQntuples(rows.get())));
    for (int row = 0; row < PQntuples(rows.get()); ++row) {
      letters.push_back({from_big_endian(cell_of(rows, row, 0)), from_big_endian(cell_of(rows, row, 1)),
                         std::string(cell_of(rows, row, 2))});
      read_->note(node, letters.back(), from_big_endian(cell_of(rows, row, 3)));
    }
    std::ranges::sort(letters, {}, &detail::Letter::position);
    return letters;
  }

  void cancel() override { is_cancelled_ = true; }

 private:
  // Throws unless this copy holds the lease, which is its right to run the shard. To a copy that was replaced, the work
  // of its successor would look like damaged mail. StateLock reports the loss of the lease itself.
  void check_lease() const {
    if (lease_->is_held()) return;
    if (!lease_->loss().empty()) std::rethrow_exception(lease_->error());
    throw Unavailable(session_.message("this instance may have lost its lock"));
  }

  // Warns if the table is much larger than its unread mail. A vacuum makes the room of delivered mail reusable, but
  // does not give it back. The warning comes again when the size has doubled.
  void warn_if_bloated() {
    if (detail::Lease::now() < next_size_check_) return;
    next_size_check_ = detail::Lease::now() + kBetweenSizeChecks;
    const Result sizes = ask(kMailSizes, {state_}, false);
    if (PQntuples(sizes.get()) == 0) return;
    const std::uint64_t bytes = number_in_cell(sizes, 0, 0);
    const std::uint64_t unread = number_in_cell(sizes, 0, 1);
    if (bytes < std::max({kLeastBloatedBytes, kBloatFactor * unread, 2 * reported_bytes_})) return;
    reported_bytes_ = bytes;
    const std::string oldest(cell_of(sizes, 0, 2));
    detail::log(
        LogLevel::kWarning, "persist",
        session_.message(absl::StrCat(
            "the table penstock_mail takes ", bytes >> 20U, " MiB for ", unread >> 20U,
            " MiB of unread shuffle data. It keeps the size of its largest backlog, or of all shuffle data between two "
            "vacuums. ",
            oldest.empty() ? ""
                           : "The open transaction of process " + oldest + " keeps vacuums from removing anything. ",
            "`VACUUM FULL penstock_mail` gives the space back, and a shorter autovacuum_naptime keeps the table "
            "smaller")));
  }

  // The query of look() is prepared, because it runs several times in each snapshot interval.
  void connect() {
    session_.open();
    session_.run(std::string("SET jit = off; PREPARE look (int, text) AS SELECT peer.shard, sent[own.shard + 1], "
                             "taken[own.shard + 1] FROM ") +
                 kOwnAndPeers +
                 "LEFT JOIN penstock_exchanges ON state = peer.id AND node = convert_from(decode($2, 'hex'), 'UTF8')");
    read_->check(session_);  // this may be another server
  }

  // Runs a query between two checks of the lease, and connects first if necessary.
  Result ask(const std::string& statement, const std::vector<std::string>& parameters, bool wants_binary) try {
    check_lease();
    if (session_.socket() < 0) connect();
    Result rows = session_.ask(statement, parameters, wants_binary);
    check_lease();
    return rows;
  } catch (const ServerError& error) {  // this counts as an outage, as it does for a snapshot
    session_.close();
    throw Unavailable(error.what());
  }

  const std::string state_;
  const std::size_t shards_;
  const std::shared_ptr<detail::Lease> lease_;
  const std::shared_ptr<ReadLetters> read_;
  Duration next_size_check_{};
  std::uint64_t reported_bytes_ = 0;  // the size of the table at the last warning
  std::atomic<bool> is_cancelled_{false};
  StateSession session_;
};

}  // namespace

void write_mail(StateSession& session, std::uint64_t state, const detail::MailChanges& mail) {
  const std::string id = std::to_string(state);
  const std::string taken = array_of_positions(mail.positions.taken);
  // The query returns the positions from before the update, because it does not see the change of its own WITH clause.
  const detail::MailPositions before = positions_in(
      session.ask("WITH changed AS (INSERT INTO penstock_exchanges VALUES ($1, $2, $3, $4) "
                  "ON CONFLICT (state, node) DO UPDATE SET sent = $3, taken = $4) "
                  "SELECT i - 1, sent[i], taken[i] FROM penstock_exchanges, generate_subscripts(sent, 1) AS i "
                  "WHERE state = $1 AND node = $2",
                  {id, mail.node, array_of_positions(mail.positions.sent), taken}),
      mail.positions.sent.size());
  if (before.taken != mail.positions.taken) {
    session.ask(std::string("DELETE FROM penstock_mail m USING ") + kOwnAndPeers + kLettersBetween,
                {id, mail.node, array_of_positions(before.taken), taken});
  }
  insert_letters(session, state, mail, before.sent);
}

std::unique_ptr<detail::Mailbox> open_mailbox(const detail::StateClaim& claim, std::uint64_t state,
                                              std::shared_ptr<detail::Lease> lease, std::shared_ptr<ReadLetters> read) {
  return std::make_unique<PostgresMailbox>(claim, state, std::move(lease), std::move(read));
}

}  // namespace penstock::postgres
