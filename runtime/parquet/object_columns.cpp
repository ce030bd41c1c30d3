// Fetches the wanted columns of a Parquet file that is an object, and serves the reads of Arrow from them.
#include "runtime/parquet/object_columns.hpp"

#include <arrow/buffer.h>
#include <arrow/memory_pool.h>

#include <algorithm>
#include <utility>

#include "penstock/error.hpp"

namespace penstock::detail {
namespace {

// One request also gets a gap of this size between two columns, which is cheaper than a further request.
constexpr std::uint64_t kLargestFetchedGap = std::uint64_t{8} << 10;
constexpr std::uint64_t kSmallestPiece = std::uint64_t{16} << 10;
// A reader starts at most this many requests at a time.
constexpr std::size_t kMostPiecesAtOnce = 32;
// Each column fetches this many pieces beyond its position.
constexpr std::ptrdiff_t kPiecesAheadInColumn = 2;

}  // namespace

ObjectColumns::Group ObjectColumns::plan(const parquet::RowGroupMetaData& group, const std::vector<int>& leaves) const {
  // The tail is in memory already. Ending there also keeps the ranges of a damaged footer within the object.
  const std::uint64_t limit = object_.tail().begin();
  std::vector<std::pair<std::uint64_t, std::uint64_t>> columns;
  for (const int leaf : leaves) {
    const auto chunk = group.ColumnChunk(leaf);
    std::int64_t first = chunk->data_page_offset();
    if (chunk->has_dictionary_page() && chunk->dictionary_page_offset() > 0)
      first = std::min(first, chunk->dictionary_page_offset());
    const std::uint64_t begin = std::min(static_cast<std::uint64_t>(first), limit);
    columns.emplace_back(begin,
                         begin + std::min(static_cast<std::uint64_t>(chunk->total_compressed_size()), limit - begin));
  }
  std::ranges::sort(columns);
  // All columns are read side by side, so each needs room for its present piece and those ahead of it.
  const std::uint64_t step = std::clamp<std::uint64_t>(kMostBytes / (kPiecesAheadInColumn + 2) / (leaves.size() + 1),
                                                       kSmallestPiece, ObjectRange::kUsualBytes);
  Group pieces;
  for (auto [begin, end] : columns) {
    if (!pieces.empty()) {
      Piece& last = pieces.back();
      if (begin <= last.end + kLargestFetchedGap && end <= last.begin + step) last.end = std::max(last.end, end);
      begin = std::max(begin, last.end);
    }
    for (std::uint64_t at = begin; at < end; at += step) pieces.push_back({at, std::min(at + step, end), at == begin});
  }
  return pieces;
}

void ObjectColumns::fetch(const parquet::FileMetaData& footer, int first, int end, const std::vector<int>& leaves) {
  std::erase_if(groups_, [&](const auto& group) { return group.first < first || group.first >= end; });
  std::uint64_t bytes = 0;
  std::size_t pieces = 0;
  // Small groups are fetched whole, as many as a stream would fetch ahead.
  for (int index = first; index < end; ++index) {
    if (!groups_.contains(index)) groups_[index] = plan(*footer.RowGroup(index), leaves);
    Group& group = groups_[index];
    for (const Piece& piece : group) bytes += piece.end - piece.begin;
    pieces += std::max<std::size_t>(group.size(), 1);
    if (bytes > ObjectStream::kMostAhead || pieces > kMostPiecesAtOnce) break;
    for (Piece& piece : group) request(piece);
  }
  // A large group begins with the first piece of each column.
  for (Piece& piece : groups_.begin()->second) {
    if (piece.begins_column) request(piece);
  }
}

bool ObjectColumns::has_group() const {
  const auto has_arrived = [](const Piece& piece) { return piece.range && piece.range->pending() == nullptr; };
  return !groups_.empty() && std::ranges::all_of(groups_.begin()->second, has_arrived);
}

void ObjectColumns::request(Piece& piece) {
  piece.used_at = ++uses_;
  if (piece.range) return;
  std::vector<BackgroundCall*> running;
  for (const Piece& other : groups_.begin()->second) {
    if (BackgroundCall* const call = other.range ? other.range->pending() : nullptr) running.push_back(call);
  }
  if (running.size() >= kMostPiecesAtOnce) running.front()->wait();
  piece.range = std::make_unique<ObjectRange>(object_, piece.begin, piece.end);
  evict();
}

void ObjectColumns::evict() {
  for (;;) {
    std::uint64_t bytes = 0;
    Piece* oldest = nullptr;
    for (Piece& piece : groups_.begin()->second) {
      if (!piece.range) continue;
      bytes += piece.end - piece.begin;
      if (oldest == nullptr || piece.used_at < oldest->used_at) oldest = &piece;
    }
    if (bytes <= kMostBytes) return;
    oldest->range.reset();
  }
}

// Copies at least one byte from the position, and returns their number.
std::uint64_t ObjectColumns::read_some(char* out, std::uint64_t most) {
  if (position_ >= object_.tail().begin()) return object_.tail().bytes_from(position_).copy(out, most);
  if (!groups_.empty()) {
    Group& group = groups_.begin()->second;
    const auto piece = std::ranges::upper_bound(group, position_, {}, &Piece::end);
    if (piece != group.end() && piece->begin <= position_) {
      request(*piece);
      for (auto next = piece + 1; next != group.end() && next - piece <= kPiecesAheadInColumn && !next->begins_column;)
        request(*next++);
      return piece->range->bytes_from(position_).copy(out, most);
    }
  }
  // These bytes were not planned, such as the start of a long footer.
  const std::uint64_t end = std::min(position_ + std::min(most, kMostBytes), object_.tail().begin());
  return ObjectRange(object_, position_, end).bytes_from(position_).copy(out, most);
}

// An exception must not pass through Arrow. The caller finds the cause in OpenObject::problem().
arrow::Result<std::int64_t> ObjectColumns::Read(std::int64_t size, void* out) try {
  const std::uint64_t all = std::min(static_cast<std::uint64_t>(size), object_.size() - position_);
  for (std::uint64_t done = 0; done < all;) {
    const std::uint64_t copied = read_some(static_cast<char*>(out) + done, all - done);
    position_ += copied;
    done += copied;
  }
  return static_cast<std::int64_t>(all);
} catch (const Error& error) {
  return arrow::Status::IOError(error.what());
}

arrow::Result<std::shared_ptr<arrow::Buffer>> ObjectColumns::Read(std::int64_t size) {
  size = std::min(size, static_cast<std::int64_t>(object_.size() - position_));
  ARROW_ASSIGN_OR_RAISE(std::shared_ptr<arrow::Buffer> buffer,
                        arrow::AllocateBuffer(size, arrow::system_memory_pool()));
  ARROW_RETURN_NOT_OK(Read(size, buffer->mutable_data()));
  return buffer;
}

arrow::Status ObjectColumns::Seek(std::int64_t position) {
  if (position < 0) return arrow::Status::Invalid("a position is negative");
  position_ = std::min(static_cast<std::uint64_t>(position), object_.size());
  return arrow::Status::OK();
}

}  // namespace penstock::detail
