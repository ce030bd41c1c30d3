// Makes the RecordError of a bad record, so that CSV and JSON name its file, line and column in the same way. An
// example of a message is: from_csv('a.csv'): line 7, column 'price': 'abc' is not a number.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "penstock/formats/record_error.hpp"

namespace penstock::detail {

// The source and the file that records come from.
struct RecordOrigin {
  std::string subject;  // such as "from_csv('a.csv')"
  std::string file;
  const char* part;  // the word for a part of a record in messages: "column" or "key"

  // Returns the error of one record. Without a column, the message shows the record.
  RecordError error(std::uint64_t line, std::string_view record, const std::string& column,
                    const std::string& why) const;
};

}  // namespace penstock::detail
