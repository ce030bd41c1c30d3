// Warns of a dataset that pandas cannot open. pandas guesses the type of a column from folders such as shop=7, and
// refuses a dataset whose files have another type.
#pragma once

#include <arrow/type_fwd.h>

#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace penstock::detail {

// Looks at the path of each new file of to_parquet(), and warns once if pandas can open the dataset only with
// partitioning=None. Not thread-safe.
class PandasFolders {
 public:
  // `row` is a struct of the columns.
  PandasFolders(std::string pattern, std::shared_ptr<arrow::DataType> row)
      : pattern_(std::move(pattern)), row_(std::move(row)) {}

  // Takes the path of a new file, below the folder of the dataset.
  void operator()(std::string_view name);

 private:
  // Returns an empty text if pandas accepts the folder.
  std::string problem_of(const std::string& column, std::string_view value);

  std::string pattern_;
  std::shared_ptr<arrow::DataType> row_;
  std::set<std::string> columns_with_text_;
  bool has_warned_ = false;
};

}  // namespace penstock::detail
