// to_parquet() may add files to a folder that already has files of earlier runs. The new files must keep the column
// types of the old ones, because Polars refuses a dataset whose files have different types. These functions find the
// old types, and compare them with the ones that to_parquet() would choose now.
#pragma once

#include <arrow/type_fwd.h>

#include <filesystem>
#include <string>

namespace penstock::detail {

// Returns the columns of one readable file that matches the sink's pattern, such as "out/day=%F/%H.parquet". The result
// is empty if there is no such file. A relative pattern begins in `folder`.
arrow::FieldVector earlier_columns(const std::filesystem::path& folder, const std::string& pattern);

// Whether `earlier` has nanoseconds at any depth where `now` has a coarser unit.
bool had_nanoseconds(const arrow::DataType& earlier, const arrow::DataType& now);

}  // namespace penstock::detail
