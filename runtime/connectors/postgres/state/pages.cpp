// Stores the snapshots of one shard in PostgreSQL, and reads them back with checks for damage. It groups the saved
// values into *pages* and appends only their changes, because a table row for each value would be too slow.
#include "runtime/connectors/postgres/state/pages.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include "penstock/codec.hpp"
#include "runtime/connectors/postgres/state/binary_rows.hpp"
#include "runtime/files/checksum.hpp"

namespace penstock::postgres {
namespace {

// The low bits of a value's key are its slot, and the other bits choose its page within the node. The number of a page
// in the table has the node's id above those bits.
constexpr unsigned kSlotBits = 12;
constexpr std::uint64_t kPageSlots = std::uint64_t{1} << kSlotBits;
constexpr unsigned kPageBits = detail::kKeyBits - kSlotBits;  // the bits that number a page within its node
// One table row, a *piece*, has at most this many bytes of a page.
constexpr std::size_t kPagePieceBytes = std::size_t{64} << 10;
// A statement must be much shorter than takeover_after, the time after which a silent copy loses its shard.
constexpr int kPiecesPerStatement = 64;
// Reading one more row costs a restart about as much time as reading this many bytes.
constexpr std::uint64_t kWeightOfPiece = 2048;

// This header precedes the value of each entry in a page.
struct EntryHead {
  std::uint32_t slot;
  std::uint32_t size;
  std::uint64_t turn;  // the order in which rows are loaded; 0 erases the slot
};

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

void require_sound_pages(bool is_sound, const char* what) {
  if (is_sound) return;
  throw Error(std::string("the state in PostgreSQL is damaged: ") + what +
              ". Delete its row from the table penstock_states, and put a savepoint there with `penstock state copy`");
}

std::uint64_t checksum_of_piece(std::uint64_t page, std::uint64_t piece, std::string_view bytes) {
  return detail::Checksum().add(page).add(piece).add(bytes).value();
}

void add_page_entry(std::string& to, std::uint64_t key, std::uint64_t turn, std::string_view value) {
  const EntryHead head{static_cast<std::uint32_t>(key % kPageSlots), static_cast<std::uint32_t>(value.size()), turn};
  to.append(reinterpret_cast<const char*>(&head), sizeof head).append(value);
}

// Returns the last entry of each slot, unless that entry erases the slot. The keys of the result are the slots.
std::vector<detail::LoadedRow> present_entries(std::string_view bytes) {
  std::vector<detail::LoadedRow> entries;
  for (EntryHead head{}; !bytes.empty(); bytes.remove_prefix(sizeof head + head.size)) {
    require_sound_pages(bytes.size() >= sizeof head, "a page is incomplete");
    std::memcpy(&head, bytes.data(), sizeof head);
    require_sound_pages(head.slot < kPageSlots && head.size <= bytes.size() - sizeof head, "a page is incomplete");
    if (entries.size() <= head.slot) entries.resize(head.slot + 1);
    entries[head.slot] = {head.slot, head.turn, bytes.substr(sizeof head, head.size)};
  }
  std::erase_if(entries, [](const detail::LoadedRow& entry) { return entry.turn == 0; });
  return entries;
}

// Decodes page 0 into `state`, and returns how many pieces the other pages must have.
std::uint64_t read_page_zero(std::string_view bytes, detail::StoredState& state) {
  PageZero zero;
  require_sound_pages(detail::decode_error(bytes, zero).empty(), "its nodes cannot be decoded");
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

void StatePages::Page::set_size(std::size_t slot, std::size_t size) {
  if (sizes.size() <= slot) sizes.resize(slot + 1);
  present_bytes = present_bytes + size - std::exchange(sizes[slot], static_cast<std::uint32_t>(size));
}

std::uint64_t StatePages::bytes() const {
  std::uint64_t sum = 0;
  for (const auto& [number, page] : pages_) sum += page.bytes;
  return sum;
}

// Counts the pieces of all pages except page 0, which stores this count so that read() notices a missing piece.
std::uint64_t StatePages::pieces_of_entries() const {
  std::uint64_t sum = 0;
  for (const auto& [number, page] : pages_) sum += number > 0 ? page.pieces : 0;
  return sum;
}

// Calls `visit` with the joined pieces of each page that meets the SQL condition, after checking their checksums.
void StatePages::fetch(StateSession& session, const std::string& condition, Visit visit) const {
  session.run(
      "CLOSE ALL; DECLARE pieces NO SCROLL CURSOR FOR SELECT page, checksum, bytes FROM penstock_pages WHERE state = " +
      std::to_string(state_) + " AND " + condition + " ORDER BY page, piece");
  std::uint64_t page = 0;
  std::uint64_t pieces = 0;
  std::string content;
  const auto end_page = [&] {
    if (pieces > 0) visit(page, std::exchange(pieces, 0), content);
    content.clear();
  };
  for (int count = kPiecesPerStatement; count == kPiecesPerStatement;) {
    const Result rows = session.ask("FETCH " + std::to_string(kPiecesPerStatement) + " FROM pieces", {}, true);
    count = PQntuples(rows.get());
    for (int row = 0; row < count; ++row) {
      const std::uint64_t next = from_big_endian(cell_of(rows, row, 0));
      if (next != page) end_page();
      page = next;
      require_sound_pages(
          from_big_endian(cell_of(rows, row, 1)) == checksum_of_piece(page, pieces++, cell_of(rows, row, 2)),
          "a page has a wrong checksum");
      content += cell_of(rows, row, 2);
    }
  }
  end_page();
}

detail::StoredState StatePages::read(StateSession& session) {
  pages_.clear();
  cleared_.clear();
  rows_.clear();
  detail::StoredState state;
  std::uint64_t expected_pieces = 0;
  fetch(session, "true", [&](std::uint64_t number, std::uint64_t pieces, std::string& content) {
    pages_[number] = {{}, 0, content.size(), pieces};
    // Page 0 comes first and lists the nodes. The rows of a node point into the copy of their page in state.blocks.
    if (number > 0) return read_entries(number, state.blocks.emplace_back(content), state);
    expected_pieces = read_page_zero(content, state);
  });
  const Result row = session.ask("SELECT max(snapshot) FROM penstock_states WHERE id = $1", {std::to_string(state_)});
  require_sound_pages(state.number == number_in_cell(row, 0, 0) && pieces_of_entries() == expected_pieces,
                      "a page is missing");
  for (const detail::StoredNode& node : state.nodes)
    require_sound_pages(node.rows.size() == node.keys, "entries are missing");
  return state;
}

// Adds the present entries of one page to the rows of their node, and records their sizes.
void StatePages::read_entries(std::uint64_t number, std::string_view content, detail::StoredState& state) {
  const std::uint64_t id = number >> kPageBits;
  const auto node = std::ranges::find(state.nodes, id, [](const detail::StoredNode& each) { return each.header.id; });
  require_sound_pages(node != state.nodes.end(), "a node is missing");
  Page& page = pages_[number];
  for (const detail::LoadedRow& entry : present_entries(content)) {
    page.set_size(entry.key, sizeof(EntryHead) + entry.value.size());
    node->rows.push_back({(number - (id << kPageBits)) * kPageSlots + entry.key, entry.turn, entry.value});
  }
}

void StatePages::write(StateSession& session, std::uint64_t number, const detail::FileHeader& header,
                       const detail::SnapshotContent& snapshot, const std::vector<std::size_t>& stored) {
  // First, delete all pages of the nodes that the program no longer has.
  for (const std::uint64_t id : header.dropped) {
    for (auto page = pages_.lower_bound(id << kPageBits); page != pages_.end() && page->first >> kPageBits == id;
         page = pages_.erase(page))
      clear(page->first);
  }
  // Second, write the changed rows of each node, one run of rows with the same page at a time.
  PageZero zero{number, std::chrono::nanoseconds(snapshot.taken_at.time_since_epoch()).count(), 0, {}};
  for (const std::size_t i : stored) {
    const detail::NodeChanges& node = snapshot.nodes[i];
    zero.nodes.push_back(
        {header.nodes[i], node.position, node.keys, node.watermarks, node.recorded.bytes, node.state.bytes});
    for (auto first = node.rows.begin(), last = first; first != node.rows.end(); first = last) {
      while (last != node.rows.end() && last->key / kPageSlots == first->key / kPageSlots) ++last;
      write_page(session, (header.nodes[i].id << kPageBits) + first->key / kPageSlots, node, {first, last});
    }
  }
  // Last, replace page 0.
  zero.pieces = pieces_of_entries();
  std::string content;
  penstock::encode(zero, content);
  clear(0);
  append(session, 0, content);
  flush(session);
}

// Appends the changed rows to a page, or rewrites the page if it would take about three times its present entries.
void StatePages::write_page(StateSession& session, std::uint64_t number, const detail::NodeChanges& node,
                            std::span<const detail::RowChange> rows) {
  Page& page = pages_[number];
  // Empty the slots that change, so that present_bytes counts only the entries that stay. A turn of 0 erases its row.
  std::uint64_t added = 0;
  for (const detail::RowChange& row : rows) {
    page.set_size(row.key % kPageSlots, 0);
    added += row.turn != 0 ? sizeof(EntryHead) + row.size : 0;
  }
  const bool keeps_entries = page.present_bytes > 0;
  const bool appends = keeps_entries && page.bytes + added + page.pieces * kWeightOfPiece <=
                                            3 * (page.present_bytes + added) + 8 * kWeightOfPiece;
  std::string content;
  content.reserve(added);
  // To rewrite the page, read the entries that stay back from the table.
  if (keeps_entries && !appends) {
    fetch(session, "page = " + std::to_string(number), [&](std::uint64_t, std::uint64_t pieces, std::string& old) {
      require_sound_pages(pieces == page.pieces, "a page is incomplete");
      for (const detail::LoadedRow& entry : present_entries(old)) {
        if (page.sizes.at(entry.key) > 0) add_page_entry(content, entry.key, entry.turn, entry.value);
      }
    });
    require_sound_pages(content.size() == page.present_bytes, "entries are missing");
  }
  if (!appends) clear(number);
  for (const detail::RowChange& row : rows) {
    if (row.turn != 0) page.set_size(row.key % kPageSlots, sizeof(EntryHead) + row.size);
    // An erased row needs an entry only if its old entry stays in the page.
    if (row.turn != 0 || appends) add_page_entry(content, row.key, row.turn, node.value_of(row));
  }
  append(session, number, content);
  if (page.pieces == 0) pages_.erase(number);
}

// Makes the next flush() delete the stored pieces of this page.
void StatePages::clear(std::uint64_t number) {
  Page& page = pages_[number];
  if (page.pieces > 0) cleared_ += (cleared_.empty() ? "" : ",") + std::to_string(number);
  page.pieces = page.bytes = 0;
}

// Adds the content to a page as new pieces. It flushes when enough of them have gathered for one statement.
void StatePages::append(StateSession& session, std::uint64_t number, std::string_view content) {
  constexpr unsigned kColumns = 5;
  Page& page = pages_[number];
  page.bytes += content.size();
  for (std::size_t at = 0; at < content.size(); at += kPagePieceBytes, ++page.pieces) {
    const std::string_view piece = content.substr(at, kPagePieceBytes);
    begin_binary_row(rows_, kColumns);
    add_binary_cell(rows_, state_, 4);
    add_binary_cell(rows_, number, 8);
    add_binary_cell(rows_, page.pieces, 8);
    add_binary_cell(rows_, checksum_of_piece(number, page.pieces, piece), 8);
    add_binary_cell(rows_, piece);
    if (rows_.size() >= kPiecesPerStatement * kPagePieceBytes) flush(session);
  }
}

// Sends the collected changes. The deletions come first, because a rewritten page reuses the numbers of its pieces.
void StatePages::flush(StateSession& session) {
  if (!cleared_.empty()) {
    session.ask("DELETE FROM penstock_pages WHERE state = $1 AND page = ANY($2)",
                {std::to_string(state_), "{" + std::exchange(cleared_, "") + "}"});
  }
  if (rows_.empty()) return;
  session.copy("COPY penstock_pages (state, page, piece, checksum, bytes) FROM STDIN (FORMAT binary)",
               std::exchange(rows_, "") + kEndOfBinaryRows);
}

}  // namespace penstock::postgres
