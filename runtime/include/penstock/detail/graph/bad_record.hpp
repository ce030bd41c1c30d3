// The error of a source that cannot parse one record of its input, such as a row of a CSV file. No element exists then,
// so the error carries the text of the record, and the source puts that text into the dead letter. The public
// RecordError derives from this class. The base is in this layer, so that sources and graphs can recognise the error
// without the library of formats.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "penstock/error.hpp"

namespace penstock::detail {

// The error of one record. Its dead letter has the record's text as the element.
class BadRecord : public Error {
 public:
  BadRecord(const std::string& message, std::string record) : Error(message), record_(std::move(record)) {}
  // Returns the whole row or line.
  const std::string& record() const { return record_; }
  // Returns the number of the record's line, or 0 if it is not known.
  virtual std::uint64_t line() const { return 0; }

 private:
  std::string record_;
};

}  // namespace penstock::detail
