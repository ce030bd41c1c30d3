// Checks the `column=value` folders in the paths of to_parquet(), and warns if pandas would refuse the dataset.
#include "runtime/parquet/pandas_folders.hpp"

#include <arrow/type.h>

#include <charconv>
#include <cstdint>

#include "penstock/log.hpp"
#include "runtime/formats/folder_columns.hpp"

namespace penstock::detail {

void PandasFolders::operator()(std::string_view name) {
  for (std::size_t end = 0; !has_warned_ && (end = name.find('/')) != std::string_view::npos;
       name.remove_prefix(end + 1)) {
    const std::string_view folder = name.substr(0, end);
    const std::size_t sign = folder.find('=');
    if (sign == std::string_view::npos) continue;
    const std::string problem = problem_of(std::string(folder.substr(0, sign)), folder.substr(sign + 1));
    if (problem.empty()) continue;
    has_warned_ = true;
    log(LogLevel::kWarning, "stream",
        "to_parquet('" + pattern_ + "'): pandas opens this dataset only with partitioning=None" + problem);
  }
}

std::string PandasFolders::problem_of(const std::string& column, std::string_view value) {
  const std::string advice = ". To avoid that, give the folder another name than '" + column + "='";
  if (value == kNullInFolder) return ", because a key is null. To avoid that, replace null with a text";
  const auto field = static_cast<const arrow::StructType&>(*row_).GetFieldByName(column);
  if (!field) return {};
  if (field->type()->id() != arrow::Type::STRING)
    return ", because the column '" + column + "' is not a string, and names a folder" + advice;
  std::int32_t number = 0;
  const auto [end, error] = std::from_chars(value.data(), value.data() + value.size(), number);
  if (error != std::errc() || end != value.data() + value.size()) columns_with_text_.insert(column);
  if (columns_with_text_.contains(column)) return {};
  return " while all values of the column '" + column + "' look like numbers" + advice;
}

}  // namespace penstock::detail
