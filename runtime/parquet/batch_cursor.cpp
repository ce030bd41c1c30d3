// Decodes the wanted columns of a Parquet file in batches of limited size, beginning at any row.
#include "runtime/parquet/batch_cursor.hpp"

#include <arrow/array/data.h>
#include <arrow/io/file.h>
#include <arrow/memory_pool.h>
#include <fcntl.h>
#include <parquet/arrow/schema.h>
#include <parquet/column_scanner.h>
#include <parquet/statistics.h>

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <utility>

#include "runtime/files/followed_file.hpp"

namespace penstock::detail {
namespace {

// Appends the arrays without children, in the order of the file's columns.
void collect_leaves(const std::shared_ptr<arrow::ArrayData>& array, arrow::ArrayDataVector& leaves) {
  if (array->child_data.empty()) leaves.push_back(array);
  for (const auto& child : array->child_data) collect_leaves(child, leaves);
}

}  // namespace

BatchCursor::BatchCursor(InputFile& file) {
  if (auto* const object = dynamic_cast<OpenObject*>(&file)) {
    file_ = object_ = std::make_shared<ObjectColumns>(*object);
  } else {
    // Arrow closes its descriptor.
    const int copy = ::fcntl(static_cast<FollowedFile&>(file).handle(), F_DUPFD_CLOEXEC, 0);
    if (copy < 0) throw std::system_error(errno, std::generic_category());
    PARQUET_ASSIGN_OR_THROW(file_, arrow::io::ReadableFile::Open(copy, arrow::system_memory_pool()));
  }
  read_footer();
}

void BatchCursor::read_footer() {
  reader_ = std::make_unique<GroupReader>(file_, arrow::TimeUnit::NANO);

  const std::shared_ptr<parquet::FileMetaData> footer = reader_->file().parquet_reader()->metadata();
  const bool has_total = footer->num_rows() != 0;  // some writers do not set it
  // The loop notes where each row group starts, and checks the counts of the footer. `left` has the rows that no group
  // has claimed yet, and becomes negative after an impossible count.
  std::int64_t left = has_total ? footer->num_rows() : INT64_MAX;
  for (int group = 0; group < footer->num_row_groups() && left >= 0; ++group) {
    const std::int64_t count = footer->RowGroup(group)->num_rows();
    left = count < 0 ? -1 : left - count;
    starts_.push_back(rows() + groups_.emplace_back(count));
  }
  if (has_total ? left != 0 : left < 0)
    throw parquet::ParquetException("its row groups do not add up to its number of rows");
}

bool BatchCursor::has_values(int leaf) const {
  // The scan reads this many values at a time. It must also read Parquet's definition and repetition levels, which are
  // not used here.
  constexpr int kStep = 1024;
  std::vector<std::int16_t> definitions(kStep);
  std::vector<std::int16_t> repetitions(kStep);
  std::vector<std::uint8_t> values(kStep * sizeof(parquet::ByteArray));  // the largest kind of value
  for (int index = 0; index < reader_->file().num_row_groups(); ++index) {
    const auto group = reader_->file().parquet_reader()->RowGroup(index);
    const auto chunk = group->metadata()->ColumnChunk(leaf);
    const auto known = chunk->statistics();
    // A group needs no scan if it is empty, or if its statistics say that all values are null.
    if (chunk->num_values() == (known && known->HasNullCount() ? known->null_count() : 0)) continue;
    const auto column = group->Column(leaf);
    std::int64_t found = 0;
    while (parquet::ScanAllValues(kStep, definitions.data(), repetitions.data(), values.data(), &found, column.get()) >
           0) {
      if (found > 0) return true;
    }
  }
  return false;
}

BatchCursor::Batch BatchCursor::batch_with(std::uint64_t row, const std::vector<int>& leaves) {
  // `has_failed_` stays set if this call throws. A reader only moves forward within one group, so an earlier row or one
  // beyond the group needs open_group() too.
  const bool must_open = needs_other_group(row);
  has_failed_ = true;
  if (must_open) open_group(row, leaves);
  const auto first = static_cast<std::int64_t>(row - group_begin_);
  const std::int64_t count = std::min(size_.rows(), static_cast<std::int64_t>(group_end_ - row));
  next_ = row + static_cast<std::uint64_t>(count);
  reader_->go_to(first, size_);
  Batch batch{reader_->read(count), row, next_};
  if (coarse_reader_) {
    coarse_reader_->go_to(first, size_);
    collect_leaves(coarse_reader_->read(count), batch.milliseconds);
  }
  size_.learn_from(*batch.columns);
  decoded_ += batch.end - batch.begin;
  has_failed_ = false;
  return batch;
}

// Without expect_until(), the cursor looks the further ahead the more it has decoded. So a source that needs only one
// bad row fetches only one group.
void BatchCursor::fetch_groups(int first, const std::vector<int>& leaves) {
  const std::uint64_t until = std::min(expected_end_.value_or(group_begin_ + 4 * decoded_), rows());
  const auto end = static_cast<int>(std::ranges::lower_bound(starts_, until) - starts_.begin());
  object_->fetch(*reader_->file().parquet_reader()->metadata(), first, std::max(end, first + 1), leaves);
}

void BatchCursor::open_group(std::uint64_t row, const std::vector<int>& leaves) {
  const auto end = std::ranges::upper_bound(starts_, row);
  const int index = static_cast<int>(end - starts_.begin()) - 1;
  group_begin_ = *(end - 1);
  group_end_ = *end;
  if (object_) fetch_groups(index, leaves);
  reader_->open(index, {});  // forgets the positions in the last group
  size_.begin_group(reader_->file(), index, leaves);
  reader_->open(index, leaves);

  // The columns of the type INT96 are also read in milliseconds: see `coarse_reader_`.
  std::vector<int> int96 = leaves;
  std::erase_if(int96,
                [this](int leaf) { return schema().descr->Column(leaf)->physical_type() != parquet::Type::INT96; });
  if (int96.empty()) return;
  if (!coarse_reader_) coarse_reader_ = std::make_unique<GroupReader>(file_, arrow::TimeUnit::MILLI);
  coarse_reader_->open(index, int96);
}

}  // namespace penstock::detail
