#include "runtime/sources/emit_lines.hpp"

namespace penstock::detail {

asio::awaitable<void> emit_rest(Emitter<std::string> out, LineSplitter& splitter) {
  std::optional<std::string> line;
  try {
    line = splitter.rest();
  } catch (const Error&) {
    out.report(std::current_exception());
  }
  if (line) co_await out.emit(std::move(*line));
}

}  // namespace penstock::detail
