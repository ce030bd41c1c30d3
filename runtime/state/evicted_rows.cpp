// Encodes evicted rows into segments, saves these with the next snapshot, and reads them back from the store.
#include "runtime/state/evicted_rows.hpp"

#include <algorithm>
#include <cstring>
#include <iterator>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "penstock/error.hpp"
#include "runtime/graph/errors/shortage.hpp"
#include "runtime/state/saves_call.hpp"
#include "runtime/tables/huge_pages.hpp"

namespace penstock::detail {
namespace {

// A segment is cut into parts of this size, because a store limits the size of a row.
constexpr std::size_t kPartBytes = std::size_t{16} << 20;

// Evicted rows need memory until they are saved, so they ask for a snapshot earlier than changed rows do.
constexpr std::size_t kMostUnsavedEvictedRows = kMostUnsavedRows / 2;

// This header precedes the bytes of each part.
struct PartHead {
  // An ordinary row begins with the number of its pane. No pane has this number, so a release that knows no segments
  // refuses the state.
  std::int64_t mark = INT64_MAX;
  std::int64_t first = 0;
  std::int64_t last = 0;
  std::uint64_t rows = 0;
  std::uint64_t index = 0;  // It counts the parts of the segment from 0.
};

PartHead head_of_part(std::string_view value) {
  PartHead head;
  if (value.size() >= sizeof head) std::memcpy(&head, value.data(), sizeof head);
  if (head.mark != INT64_MAX || head.rows == 0 || head.first > head.last)
    throw Error("the saved state contradicts itself");
  return head;
}

// Calls `work`, and turns its errors into outages. The present element is not to blame for them, so no error policy may
// skip it, and no snapshot may move past it.
void as_outage(const NodeBase& node, const char* problem, absl::FunctionRef<void()> work) {
  try {
    work();
  } catch (const std::bad_alloc&) {
    throw;
  } catch (...) {
    throw Unavailable("'" + node.name() + "' " + problem + ": " + text_of_cause(std::current_exception()));
  }
}

// Calls visit(id, value) for each part of the table whose keys begin with `group`.
void visit_parts(const StoredRows& stored, std::uint64_t group,
                 absl::FunctionRef<void(std::uint32_t id, std::string_view value)> visit) {
  stored.visit_pages(group + kFirstIdOfParts, group + 2 * kFirstIdOfParts, [&](std::span<const LoadedRow> rows) {
    for (const LoadedRow& row : rows) visit(static_cast<std::uint32_t>(row.key), row.value);
  });
}

// Lets the node read all rows of one segment.
void decode_segment(SavesCall& call, std::string_view bytes, std::size_t rows, EvictedRows::Read read) {
  Decoder in(bytes);
  Decoder* const outer = std::exchange(call.in, &in);
  SavedState saved(call);
  for (; rows > 0; --rows) {
    // Each row asks for the types of the node again.
    call.next_slot = 0;
    const bool is_new = read(saved);
    if (!std::exchange(call.is_foreign_row, false) && !is_new)
      throw Error(
          "an upgrade, another key function or a former shard gives two of its states the same key. Keep the "
          "keys distinct");
  }
  call.check_input(in.left() == 0);
  call.in = outer;
}

// Lets the node read all segments of one stored table. The parts of a segment may come in any order.
void decode_all_segments(const StoredRows& stored, std::uint64_t group, SavesCall& call, EvictedRows::Read read,
                         std::vector<std::uint32_t>& ids) {
  std::map<std::int64_t, std::map<std::uint64_t, std::string>> begun;
  visit_parts(stored, group, [&](std::uint32_t id, std::string_view value) {
    const PartHead head = head_of_part(value);
    ids.push_back(id);
    auto& parts = begun[head.first];
    parts[head.index] = value.substr(sizeof head);
    // Only the last part of a segment is shorter than kPartBytes.
    const auto& [last_index, last_bytes] = *parts.rbegin();
    if (last_bytes.size() == kPartBytes || parts.size() != last_index + 1) return;
    std::string bytes;
    for (const auto& [index, part] : parts) bytes += part;
    begun.erase(head.first);
    decode_segment(call, bytes, head.rows, read);
  });
  if (!begun.empty()) throw Error("the saved state contradicts itself");
}

}  // namespace

void EvictedRows::saves(SavedState& saved, bool may_stay, Read read) {
  SavesCall& call = SavesCall::of(saved);
  if (call.is_describing()) return;
  link_ = call.state.link;
  group_ = (call.next_rows - 1) << RowChange::kIdBits;
  if (call.is_saving()) return save(saved);
  const std::size_t next_slot = call.next_slot;
  if (call.reshard_input != nullptr) {
    // The store of a new shard has none of these parts, so it need not erase them.
    std::vector<std::uint32_t> foreign_ids;
    for (const StoredRows* const former : call.reshard_input->rows)
      decode_all_segments(*former, group_, call, read, foreign_ids);
  } else if (call.rewrites_rows || !may_stay) {
    decode_all_segments(*call.rows, group_, call, read, erased_);
  } else {
    load_list(*call.rows, saved);
  }
  call.next_slot = next_slot;
}

void EvictedRows::load_list(const StoredRows& stored, SavedState& saved) {
  std::map<std::int64_t, std::map<std::uint64_t, std::uint32_t>> ids_of_segments;
  visit_parts(stored, group_, [&](std::uint32_t id, std::string_view value) {
    const PartHead head = head_of_part(value);
    ids_.insert(id);
    ids_of_segments[head.first][head.index] = id;
    if (head.index > 0) return;
    saved.require(find(head.first, head.last) == segments_.end());
    segments_[head.first] = {.last = head.last, .rows = head.rows, .save = UINT64_MAX};
    rows_ += head.rows;
  });
  for (const auto& [first, ids] : ids_of_segments) {
    saved.require(ids.size() == ids.rbegin()->first + 1);
    for (const auto& [index, id] : ids) segments_.at(first).ids.push_back(id);
  }
}

void EvictedRows::save(SavedState& saved) {
  free_committed_bytes();
  NodeChanges& to = *SavesCall::of(saved).changes;
  for (const std::uint32_t id : erased_) to.rows.push_back({group_ | id, 0, 0, 0});
  erased_.clear();
  to.keys += ids_.size();
  if (in_memory_.empty()) return;
  ++saves_;
  // Room is reserved first, so that a lack of memory leaves no half of a segment in the snapshot.
  std::size_t parts = 0;
  std::size_t bytes = 0;
  for (const std::int64_t first : in_memory_) {
    const Segment& segment = segments_.at(first);
    parts += segment.save == 0 ? segment.ids.size() : 0;
    bytes += segment.save == 0 ? segment.bytes.size() : 0;
  }
  reserve_huge(to.rows, to.rows.size() + parts);
  reserve_huge(to.values.bytes, to.values.bytes.size() + bytes + parts * sizeof(PartHead));
  for (const std::int64_t first : in_memory_) {
    Segment& segment = segments_.at(first);
    if (segment.save != 0) continue;
    segment.save = saves_;
    for (std::size_t i = 0; i < segment.ids.size(); ++i) {
      const PartHead head{.first = first, .last = segment.last, .rows = segment.rows, .index = i};
      const std::size_t offset = to.values.bytes.size();
      to.values.bytes.append(reinterpret_cast<const char*>(&head), sizeof head);
      to.values.bytes.append(segment.bytes, i * kPartBytes, kPartBytes);
      to.rows.push_back({group_ | segment.ids[i], 1, offset, to.values.bytes.size() - offset});
    }
  }
  unsaved_rows_ = 0;
  // The rows of a snapshot that fails join the next one, so a commit also covers all earlier calls.
  saved.after_commit([committed = committed_, number = saves_] { *committed = number; });
}

void EvictedRows::free_committed_bytes() {
  const std::uint64_t committed = *committed_;
  if (std::exchange(freed_until_, committed) == committed) return;
  std::erase_if(in_memory_, [&](std::int64_t first) {
    Segment& segment = segments_.at(first);
    if (segment.save == 0 || segment.save > committed) return false;
    std::string().swap(segment.bytes);
    rows_in_memory_ -= segment.rows;
    return true;
  });
}

std::size_t EvictedRows::rows_in_memory() {
  free_committed_bytes();
  return rows_in_memory_;
}

EvictedRows::Segments::const_iterator EvictedRows::find(std::int64_t first, std::int64_t last) const {
  const auto later = segments_.upper_bound(first);
  if (later != segments_.begin() && std::prev(later)->second.last >= first) return std::prev(later);
  return later != segments_.end() && later->first <= last ? later : segments_.end();
}

// Successive ids are in different pages. They share pages only after all pages were used once.
std::uint32_t EvictedRows::new_id() {
  constexpr std::uint32_t kPages = kFirstIdOfParts / kPageSlots;
  for (;; ++next_id_) {
    const auto id =
        static_cast<std::uint32_t>(kFirstIdOfParts + next_id_ % kPages * kPageSlots + next_id_ / kPages % kPageSlots);
    if (!ids_.contains(id)) return ++next_id_, id;
  }
}

void EvictedRows::add(std::int64_t first, std::int64_t last, absl::FunctionRef<std::size_t(SavedState&)> write) {
  StateBytes encoded;
  // A barrier above 0 makes KeyPlacement check these keys, as it does for those of a snapshot.
  SavesCall call{.mode = SavesCall::Mode::kSave, .state = *link_->state, .out = &encoded, .barrier = 1};
  SavedState saved(call);
  std::size_t rows = 0;
  as_outage(call.node(), "cannot move its older windows into the saved state", [&] { rows = write(saved); });
  if (rows == 0) return;
  // All allocations happen in these three containers, so merging them into the members cannot fail.
  Segments added;
  std::set<std::int64_t> firsts{first};
  std::set<std::uint32_t> ids;
  Segment& segment = added[first] = {.last = last, .rows = rows, .is_recent = true, .bytes = encoded.bytes};
  for (std::size_t at = 0; at <= segment.bytes.size(); at += kPartBytes) ids.insert(segment.ids.emplace_back(new_id()));
  if (unsaved_rows_ + rows >= kMostUnsavedEvictedRows) link_->hurry();
  segments_.merge(added);
  in_memory_.merge(firsts);
  ids_.merge(ids);
  rows_ += rows;
  rows_in_memory_ += rows;
  unsaved_rows_ += rows;
}

std::string EvictedRows::fetch(const Segment& segment) const {
  std::string bytes;
  for (const std::uint32_t id : segment.ids) {
    const std::uint64_t key = group_ | id;
    const std::string content = link_->read_page(key / kPageSlots);
    const std::vector<LoadedRow> rows = present_rows(key / kPageSlots, content);
    const auto row = std::ranges::find(rows, key, &LoadedRow::key);
    if (row == rows.end() || row->value.size() < sizeof(PartHead)) throw Error("a part is missing");
    bytes += row->value.substr(sizeof(PartHead));
  }
  return bytes;
}

void EvictedRows::change_other_keys(absl::FunctionRef<void()> change) const {
  KeyPlacement* const placement = link_->state->placement.get();
  if (placement == nullptr) return change();
  const absl::Cleanup reset = [placement, before = std::exchange(placement->changes_other_keys, true)] {
    placement->changes_other_keys = before;
  };
  change();
}

void EvictedRows::take(std::int64_t first, Read read) {
  if (!is_connected()) throw Error("the older windows are only in the saved state, and persist() has failed");
  const Segment& segment = segments_.at(first);
  const bool is_in_memory = in_memory_.contains(first);
  SavesCall call{.mode = SavesCall::Mode::kLoad, .state = *link_->state};
  as_outage(call.node(), "cannot read its older windows from the saved state", [&] {
    const std::string fetched = is_in_memory ? std::string() : fetch(segment);
    change_other_keys([&] { decode_segment(call, is_in_memory ? segment.bytes : fetched, segment.rows, read); });
  });
  if (segment.save != 0) erased_.insert(erased_.end(), segment.ids.begin(), segment.ids.end());
  for (const std::uint32_t id : segment.ids) ids_.erase(id);
  rows_ -= segment.rows;
  rows_in_memory_ -= is_in_memory ? segment.rows : 0;
  unsaved_rows_ -= segment.save == 0 ? segment.rows : 0;
  in_memory_.erase(first);
  segments_.erase(first);
}

}  // namespace penstock::detail
