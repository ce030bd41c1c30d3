// Stores the snapshots of one shard in PostgreSQL. It has the statements for the pieces of pages, and the encoding of
// page 0.
#include "runtime/connectors/postgres/state/pages.hpp"

#include <utility>

#include "penstock/codec.hpp"
#include "runtime/connectors/postgres/state/binary_rows.hpp"

namespace penstock::postgres {
namespace {

// A statement must be much shorter than takeover_after, the time after which a silent copy loses its shard.
constexpr int kPiecesPerStatement = 64;

// Holds the part of a node's snapshot that is stored in page 0.
struct NodeInPage {
  detail::FileNodeHeader header;
  std::string position;
  std::uint64_t keys = 0;
  std::string watermarks;
  std::string recorded;
  std::string state;
};

// This is the content of page 0, which each snapshot replaces.
struct PageZero {
  std::uint64_t number = 0;
  std::int64_t taken_at_ns = 0;
  std::uint64_t pieces = 0;  // the number of pieces in all other pages
  std::vector<NodeInPage> nodes;
};

// The rows of one state in penstock_pages. It collects changes, and sends them when they fill a statement, or at
// flush().
class PostgresPieces final : public detail::PieceTable {
 public:
  PostgresPieces(StateSession& session, std::uint64_t state) : session_(session), state_(state) {}

  void select(std::uint64_t first, std::uint64_t last, Visit visit) override {
    session_.run(
        "CLOSE ALL; DECLARE pieces NO SCROLL CURSOR FOR SELECT page, checksum, bytes FROM penstock_pages WHERE state "
        "= " +
        std::to_string(state_) + " AND page BETWEEN " + std::to_string(first) + " AND " + std::to_string(last) +
        " ORDER BY page, piece");
    for (int count = kPiecesPerStatement; count == kPiecesPerStatement;) {
      const Result rows = session_.ask("FETCH " + std::to_string(kPiecesPerStatement) + " FROM pieces", {}, true);
      count = PQntuples(rows.get());
      for (int row = 0; row < count; ++row)
        visit(from_big_endian(cell_of(rows, row, 0)), from_big_endian(cell_of(rows, row, 1)), cell_of(rows, row, 2));
    }
  }

  void erase(std::uint64_t page) override { erased_ += (erased_.empty() ? "" : ",") + std::to_string(page); }

  void insert(std::uint64_t page, std::uint64_t piece, std::uint64_t checksum, std::string_view bytes) override {
    constexpr unsigned kColumns = 5;
    begin_binary_row(rows_, kColumns);
    add_binary_cell(rows_, state_, 4);
    add_binary_cell(rows_, page, 8);
    add_binary_cell(rows_, piece, 8);
    add_binary_cell(rows_, checksum, 8);
    add_binary_cell(rows_, bytes);
    if (rows_.size() >= kPiecesPerStatement * detail::kPagePieceBytes) flush();
  }

  // The deletions come first, because a rewritten page reuses the numbers of its pieces.
  void flush() {
    if (!erased_.empty()) {
      session_.ask("DELETE FROM penstock_pages WHERE state = $1 AND page = ANY($2)",
                   {std::to_string(state_), "{" + std::exchange(erased_, "") + "}"});
    }
    if (rows_.empty()) return;
    session_.copy("COPY penstock_pages (state, page, piece, checksum, bytes) FROM STDIN (FORMAT binary)",
                  std::exchange(rows_, "") + kEndOfBinaryRows);
  }

 private:
  StateSession& session_;
  const std::uint64_t state_;
  std::string erased_;  // These are the numbers of the pages to delete, with commas.
  std::string rows_;    // These are the new pieces, as input for COPY.
};

[[noreturn]] void refuse_damaged(const detail::DamagedPages& damage) {
  throw Error(std::string("the state in PostgreSQL is damaged: ") + damage.what() +
              ". Delete its row from the table penstock_states, and put a savepoint there with `penstock state copy`");
}

// Decodes page 0 into `state`, and returns how many pieces the other pages must have.
std::uint64_t read_page_zero(std::string_view bytes, detail::StoredState& state) {
  PageZero zero;
  detail::require_sound_pages(detail::decode_error(bytes, zero).empty(), "its nodes cannot be decoded");
  state.number = zero.number;
  state.taken_at = std::chrono::system_clock::time_point(std::chrono::nanoseconds(zero.taken_at_ns));
  for (NodeInPage& node : zero.nodes) {
    state.nodes.push_back({std::move(node.header),
                           std::move(node.position),
                           node.keys,
                           std::move(node.state),
                           std::move(node.watermarks),
                           std::move(node.recorded),
                           {}});
  }
  return zero.pieces;
}

}  // namespace

detail::StoredState ShardPages::read(StateSession& session, std::size_t kept_bytes) try {
  PostgresPieces table(session, state_);
  detail::StoredState state;
  std::uint64_t expected_pieces = 0;
  pages_.read(table, state, kept_bytes, [&](std::string_view zero) { expected_pieces = read_page_zero(zero, state); });
  const Result row = session.ask("SELECT max(snapshot) FROM penstock_states WHERE id = $1", {std::to_string(state_)});
  detail::require_sound_pages(state.number == number_in_cell(row, 0, 0) && pages_.pieces() == expected_pieces,
                              "a page is missing");
  return state;
} catch (const detail::DamagedPages& damage) {
  refuse_damaged(damage);
}

std::string ShardPages::read_page(StateSession& session, std::uint64_t number) const try {
  PostgresPieces table(session, state_);
  return detail::StatePages::read_page(table, number);
} catch (const detail::DamagedPages& damage) {
  refuse_damaged(damage);
}

void ShardPages::write(StateSession& session, std::uint64_t number, const detail::FileHeader& header,
                       const detail::SnapshotContent& snapshot, const std::vector<std::size_t>& stored) try {
  PostgresPieces table(session, state_);
  pages_.write(table, header, snapshot, stored);
  PageZero zero{number, std::chrono::nanoseconds(snapshot.taken_at.time_since_epoch()).count(), pages_.pieces(), {}};
  for (const std::size_t i : stored) {
    const detail::NodeChanges& node = snapshot.nodes[i];
    zero.nodes.push_back(
        {header.nodes[i], node.position, node.keys, node.watermarks, node.recorded.bytes, node.state.bytes});
  }
  std::string content;
  penstock::encode(zero, content);
  pages_.replace_page_zero(table, content);
  table.flush();
} catch (const detail::DamagedPages& damage) {
  refuse_damaged(damage);
}

}  // namespace penstock::postgres
