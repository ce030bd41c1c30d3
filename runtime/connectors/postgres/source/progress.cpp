// Saves and loads how far a from_postgres() has read. It also limits the recent rows that each query reads again to
// check that the table is still the same.
#include "runtime/connectors/postgres/source/progress.hpp"

#include <utility>

#include "penstock/codec.hpp"
#include "penstock/detail/utf8.hpp"
#include "runtime/files/file_identity.hpp"
#include "runtime/state/snapshot_access.hpp"

namespace penstock::postgres {
namespace {

// These two constants limit the groups that are read again. The newest group always stays, whatever its size.
constexpr std::size_t kMostRecentGroups = 16;
constexpr std::uint64_t kMostRecentBytes = std::uint64_t{64} << 10;
// This many marks form one block, which a snapshot writes only once.
constexpr std::size_t kMarksInBlock = 1024;

// Saves or loads a value as an encoded text. SavedState::keep() would add a type to the signature of the node, which
// older files lack.
template <class T>
void keep_as_text(SavedState& saved, T& value) {
  std::string bytes;
  if (saved.is_saving()) encode(value, bytes);
  saved.text(bytes);
  if (saved.is_loading() && !bytes.empty()) saved.require(detail::decode_error(bytes, value).empty());
}

}  // namespace

void RecentGroups::trim() {
  std::uint64_t bytes = 0;
  std::size_t kept = 0;
  for (auto group = groups.rbegin(); group != groups.rend() && kept < kMostRecentGroups; ++group, ++kept) {
    bytes += group->bytes;
    if (kept > 0 && bytes > kMostRecentBytes) break;
  }
  if (kept == groups.size()) return;
  groups.erase(groups.begin(), groups.end() - static_cast<std::ptrdiff_t>(kept));
  floor = groups.front().position;
}

void RowMarks::add(RowMark mark) {
  rest_.push_back(mark);
  if (rest_.size() >= kMarksInBlock) blocks_.emplace_back(table_, std::exchange(rest_, {}));
}

void RowMarks::clear() {
  blocks_.clear();
  rest_.clear();
}

std::vector<RowMark> RowMarks::all() const {
  std::vector<RowMark> marks = rest_;
  for (const Blocks::Row& block : blocks_) marks.insert(marks.end(), block->begin(), block->end());
  return marks;
}

void RowMarks::saves(SavedState& saved, bool is_in_file) {
  if (is_in_file) keep_as_text(saved, rest_);
  const auto write = [&saved](std::vector<RowMark>& block) { keep_as_text(saved, block); };
  table_.saves(saved, blocks_.size(), write, [&] {
    std::vector<RowMark> block;
    keep_as_text(saved, block);
    blocks_.emplace_back(table_, std::move(block));
  });
}

void Progress::rewind() {
  position = {std::move(position.column), std::nullopt};
  // This statement resets all of `origin` except its query.
  origin.query = std::exchange(origin, {}).query;
  marks.clear();
}

void Progress::saves(SavedState& saved) {
  std::string signature = signature_of<Position>();
  saved.text(signature);
  keep_as_text(saved, position);
  // An older state file ends after the position.
  const bool has_origin = saved.has_more();
  if (has_origin) keep_as_text(saved, origin);
  marks.saves(saved, has_origin);
  // The snapshot also gets the position as a text for people to read.
  if (saved.is_saving() && has_begun())
    detail::snapshot_of(saved).set_position(detail::printable(position.value.value_or(std::to_string(position.rows))));
}

}  // namespace penstock::postgres
