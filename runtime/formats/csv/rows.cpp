#include "runtime/formats/csv/rows.hpp"

#include <algorithm>

namespace penstock::detail {
namespace {

std::size_t count_line_breaks(std::string_view text) {
  std::size_t count = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\r' || (text[i] == '\n' && (i == 0 || text[i - 1] != '\r'))) ++count;
  }
  return count;
}

// Returns the closing quote, or `end`.
const char* closing_quote(const char* at, const char* end, bool& has_quotes) {
  for (at = std::find(at, end, '"'); end - at > 1 && at[1] == '"'; at = std::find(at + 2, end, '"')) has_quotes = true;
  return at;
}

}  // namespace

std::string_view CsvCell::unquoted(std::string& scratch) const {
  scratch.clear();
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '"' && text.substr(++i, 1) != "\"") return scratch.append(text.substr(i));
    scratch += text[i];
  }
  return scratch;
}

CsvRow::End CsvRow::split(std::string_view all, const CsvDialect& dialect, bool is_last) {
  const int separator = dialect.separator;
  const bool trims = dialect.trims;
  const auto is_space = [=](char c) { return trims && (c == ' ' || c == '\t') && c != separator; };
  const auto ends_cell = [=](char c) { return static_cast<unsigned char>(c) == separator || c == '\n' || c == '\r'; };
  const char* const end = all.data() + all.size();
  cells.clear();
  line_breaks = 0;
  has_text_after_quote = false;
  for (const char* at = all.data();; ++at) {
    CsvCell& cell = cells.emplace_back();
    while (at != end && is_space(*at)) ++at;
    const char* first = at;
    const char* quote = nullptr;
    if (at != end && *at == '"') {
      cell.is_quoted = true;
      quote = closing_quote(++first, end, cell.has_quotes);
      if (quote == end) return is_last ? End::kOpenQuote : End::kIncomplete;
      line_breaks += count_line_breaks({first, quote});
      at = quote + 1;
    }
    while (at != end && !ends_cell(*at)) ++at;
    const char* last = at;
    while (last != first && is_space(last[-1])) --last;
    if (quote != nullptr && last != quote + 1) {
      if (line_breaks > 0) return End::kOpenQuote;
      has_text_after_quote = cell.has_quotes = true;
    } else if (quote != nullptr) {
      last = quote;
    }
    cell.text = {first, last};
    if (at != end && *at != '\n' && *at != '\r') continue;
    if (at == end && !is_last) return End::kIncomplete;
    text = {all.data(), at};
    size = text.size() + (at != end ? 1 : 0);
    return End::kWhole;
  }
}

std::size_t size_of_line(std::string_view text) {
  const auto* const end = std::ranges::find_if(text, [](char c) { return c == '\n' || c == '\r'; });
  return end == text.end() ? std::string_view::npos : static_cast<std::size_t>(end - text.begin()) + 1;
}

}  // namespace penstock::detail
