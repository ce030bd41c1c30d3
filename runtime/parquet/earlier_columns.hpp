// Finds the types of the columns in a dataset that to_parquet() continues. New files keep these types, because Polars
// refuses a dataset whose files have different ones.
#pragma once

#include <arrow/type_fwd.h>

#include <filesystem>
#include <string>

namespace penstock::detail {

// Returns the columns of one readable file of the pattern, or none. A relative pattern begins in `folder`.
arrow::FieldVector earlier_columns(const std::filesystem::path& folder, const std::string& pattern);

// Whether `earlier` has nanoseconds at any depth where `now` has a coarser unit.
bool had_nanoseconds(const arrow::DataType& earlier, const arrow::DataType& now);

}  // namespace penstock::detail
