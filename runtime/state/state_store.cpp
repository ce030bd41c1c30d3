// Does the work that the SQLite and PostgreSQL stores share before a commit: it skips periodic snapshots in which
// nothing has changed, checks the limit of size, and chooses the nodes to write.
#include "runtime/state/state_store.hpp"

#include <algorithm>
#include <bit>
#include <map>

#include "penstock/error.hpp"

namespace penstock::detail {
namespace {

// Returns a hash by which write() notices that nothing has changed since the last snapshot. It leaves out the rows,
// which write() checks by itself. It also leaves out the watermarks, which the clock can move in an idle stream.
std::size_t digest_of_snapshot(const SnapshotContent& snapshot) {
  std::size_t digest = 0;
  const auto add = [&digest](std::string_view bytes) {
    digest = std::rotl(digest, 23) * 0x9E3779B97F4A7C15 + std::hash<std::string_view>()(bytes);
  };
  for (const NodeChanges& node : snapshot.nodes) {
    const std::string_view state = node.state.bytes;
    std::size_t next = 0;
    for (const std::size_t watermark : node.watermarks_in_state) {
      add(state.substr(next, watermark - next));
      next = watermark + sizeof(EventNanos);
    }
    add(state.substr(next));
    add(node.recorded.bytes);
  }
  return digest;
}

// Nodes with the same StateSpec::shared_name have one id. The store gets the longest of their states.
std::vector<std::size_t> nodes_to_store(const FileHeader& header, const SnapshotContent& snapshot) {
  std::map<std::uint64_t, std::size_t> by_id;
  for (std::size_t i = 0; i < header.nodes.size(); ++i) {
    // The entry with the dashboard's counts of rows is stored only if it has content, or records the build.
    if (header.nodes[i].has_row_counts() && snapshot.nodes[i].state.bytes.empty() && header.nodes[i].signature.empty())
      continue;
    std::size_t& longest = by_id.try_emplace(header.nodes[i].id, i).first->second;
    if (snapshot.nodes[i].state.bytes.size() > snapshot.nodes[longest].state.bytes.size()) longest = i;
  }
  std::vector<std::size_t> indices;
  for (const auto& [id, index] : by_id) {
    // The id 0 marks the nodes that are not stored.
    if (id != 0) indices.push_back(index);
  }
  return indices;
}

// The limit is that of a row in SQLite, so that each state fits into both stores.
void check_state_sizes(const FileHeader& header, const SnapshotContent& snapshot) {
  // This much of the limit is left for the other columns of the row, such as the node's name.
  constexpr std::size_t kOtherColumns = std::size_t{1} << 20;
  const std::size_t limit = 1'000'000'000 - kOtherColumns;
  for (std::size_t i = 0; i < header.nodes.size(); ++i) {
    const NodeChanges& node = snapshot.nodes[i];
    std::size_t largest = node.state.bytes.size() + node.recorded.bytes.size();
    for (const RowChange& row : node.rows) largest = std::max(largest, row.size);
    if (largest <= limit) continue;
    throw Error("cannot save '" + header.nodes[i].name + "': one state has " + std::to_string(largest) +
                " bytes, but the limit is " + std::to_string(limit) +
                ". Divide it by a key, as keyed_accumulate() does");
  }
}

}  // namespace

StoredState StateStore::read_lazily() {
  StoredState state = read_state(false);
  for (StoredNode& node : state.nodes)
    node.rows.fetch_with([this, id = node.header.id](std::uint64_t page) { return read_page(page_number(id, page)); });
  return state;
}

std::string StateStore::read_page(std::uint64_t number) {
  try {
    return fetch_page(number);
  } catch (const Error& error) {
    throw UnreadablePage(error.what());
  }
}

bool StateStore::write(const FileHeader& header, const SnapshotContent& snapshot) {
  check_owned();
  for (const NodeChanges& node : snapshot.nodes) {
    if (node.before_commit) node.before_commit();
  }
  readiness_ = readiness_of(header, snapshot);
  const std::size_t digest = digest_of_snapshot(snapshot) + std::hash<std::string>()(readiness_().text());
  const auto has_rows = [](const NodeChanges& node) { return !node.rows.empty(); };
  if (snapshot.is_periodic && digest == digest_ && std::ranges::none_of(snapshot.nodes, has_rows)) return false;
  check_state_sizes(header, snapshot);
  // A commit that fails may still have reached the disk.
  digest_.reset();
  commit(header, snapshot, nodes_to_store(header, snapshot));
  ++number_;
  digest_ = digest;
  return true;
}

void StateStore::fill(const StoredState& state) {
  FileHeader header{{}, {}, state.shard};
  SnapshotContent snapshot{{}, state.taken_at};
  for (const StoredNode& from : state.nodes) {
    header.nodes.push_back(from.header);
    NodeChanges& to = snapshot.nodes.emplace_back();
    to.state.bytes = from.state;
    to.recorded.bytes = from.recorded;
    to.watermarks = from.watermarks;
    to.keys = from.keys;
    to.position = from.position;
    for (const LoadedRow& row : from.rows.all()) to.add_row(row);
  }
  // write() adds 1, so the snapshot keeps its number.
  number_ = state.number - 1;
  write(header, snapshot);
}

std::string steps_to_reshard(std::size_t before, std::size_t now, const std::string& steps) {
  return "the number of shards is " + std::to_string(now) + ", but the state was saved with " + std::to_string(before) +
         ". Use that number, or " + steps;
}

}  // namespace penstock::detail
