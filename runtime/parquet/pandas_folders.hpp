// Warns the user of to_parquet() if pandas could not open the dataset that it writes. pandas takes a folder such as
// shop=7 for a column, and guesses the type of that column from the names of the folders. It refuses the dataset if the
// files have a column `shop` of another type.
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
  // `pattern` is the path of the sink, for the warning. `row` is a struct type that has the columns of the files.
  PandasFolders(std::string pattern, std::shared_ptr<arrow::DataType> row)
      : pattern_(std::move(pattern)), row_(std::move(row)) {}

  // Takes the path of a new file, below the folder of the dataset.
  void operator()(std::string_view name);

 private:
  // Returns the end of the warning for the folder `column=value`, or an empty text if pandas accepts that folder.
  std::string problem_of(const std::string& column, std::string_view value);

  std::string pattern_;
  std::shared_ptr<arrow::DataType> row_;
  // These columns have had a value that is no number, so pandas rightly takes them for strings.
  std::set<std::string> columns_with_text_;
  bool has_warned_ = false;
};

}  // namespace penstock::detail
