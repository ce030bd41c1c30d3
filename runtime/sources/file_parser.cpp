#include "runtime/sources/file_parser.hpp"

#include "penstock/log.hpp"

namespace penstock::detail {
namespace {

constinit thread_local std::size_t* counted_warnings = nullptr;

}  // namespace

void warn_of_input(const std::string& text) {
  if (counted_warnings == nullptr) return log(LogLevel::kWarning, "stream", text);
  ++*counted_warnings;
}

QuietParsing::QuietParsing(std::size_t& warnings) { counted_warnings = &warnings; }
QuietParsing::~QuietParsing() { counted_warnings = nullptr; }

}  // namespace penstock::detail
