// Shared by the sources that emit lines of text.
#pragma once

#include <asio/awaitable.hpp>
#include <exception>
#include <optional>
#include <string>
#include <utility>

#include "penstock/detail/sources/coroutine_source.hpp"
#include "penstock/detail/sources/line_splitter.hpp"
#include "penstock/emitter.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {

// Emits lines until lines.next() returns nothing, and reports the errors that it throws. A stop loses no line, because
// the coroutine ends before it takes the next one.
template <class Lines>
asio::awaitable<void> emit_lines(Emitter<std::string> out, Lines& lines) {
  for (;;) {
    std::optional<std::string> line;
    try {
      line = lines.next();
    } catch (const Error&) {
      out.report(std::current_exception());
      continue;
    }
    if (!line) co_return;
    co_await out.emit(std::move(*line));
  }
}

// Emits what is left at the end of the text, as the last line.
asio::awaitable<void> emit_rest(Emitter<std::string> out, LineSplitter& splitter);

}  // namespace penstock::detail
