// Splits one row of a CSV file into its cells, byte by byte. from_csv() uses it for each row that the fast path
// (plain_rows.hpp) does not take, such as one with escapes or with line breaks between quotes.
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

// Returns the closing quote, or `end`. Sets `has_quotes` if it passes a doubled quote or an escape.
const char* closing_quote(const char* at, const char* end, const CsvDialect& dialect, bool& has_quotes) {
  const auto is_special = [&dialect](char c) { return c == dialect.quote || c == dialect.escape; };
  while ((at = std::find_if(at, end, is_special)) != end) {
    const bool is_pair = *at == dialect.quote ? end - at > 1 && at[1] == *at : dialect.escapes(at, end);
    if (!is_pair && *at == dialect.quote) break;
    has_quotes = has_quotes || is_pair;
    at += is_pair ? 2 : 1;
  }
  return at;
}

// Removes Ctrl-Z and the byte order mark, which stand where a file ends or begins.
std::string_view without_file_marks(std::string_view text, bool is_last) {
  while (text.starts_with(kCtrlZ)) text.remove_prefix(1);
  if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
  while (is_last && text.ends_with(kCtrlZ)) text.remove_suffix(1);
  return text;
}

}  // namespace

std::string_view CsvCell::unquoted(const CsvDialect& dialect, std::string& scratch) const {
  scratch.clear();
  for (const char* at = text.begin(); at != text.end(); ++at) {
    if (dialect.escapes(at, text.end())) {
      ++at;
    } else if (is_quoted && *at == dialect.quote && (++at == text.end() || *at != dialect.quote)) {
      // A doubled quote becomes one. A single quote closes the cell, as in "a"b, and the rest is copied unchanged.
      return scratch.append(at, text.end());
    }
    scratch += *at;
  }
  return scratch;
}

CsvRow::End CsvRow::split(std::string_view all, const CsvDialect& dialect, bool is_last) {
  const int separator = dialect.separator;
  const bool trims = dialect.trims;
  const auto is_space = [=](char c) { return trims && (c == ' ' || c == '\t') && c != separator; };
  const auto ends_cell = [=](char c) { return static_cast<unsigned char>(c) == separator || c == '\n' || c == '\r'; };
  std::string_view inner = without_file_marks(all, is_last);
  // Only the line end of a comment remains, so the comment becomes an empty row.
  if (!inner.empty() && inner.front() == dialect.comment)
    inner.remove_prefix(std::min(size_of_line(inner) - 1, inner.size()));
  const char* const end = inner.data() + inner.size();
  cells.clear();
  line_breaks = 0;
  has_text_after_quote = false;
  // Each pass takes one cell: first its quoted part, if it has one, and then the text up to the separator or line end.
  for (const char* at = inner.data();; ++at) {
    CsvCell& cell = cells.emplace_back();
    while (at != end && is_space(*at)) ++at;
    const char* first = at;
    const char* quote = nullptr;
    if (at != end && *at == dialect.quote) {
      cell.is_quoted = true;
      quote = closing_quote(++first, end, dialect, cell.has_quotes);
      if (quote == end) return is_last ? End::kOpenQuote : End::kIncomplete;
      line_breaks += count_line_breaks({first, quote});
      at = quote + 1;
    }
    for (; at != end && !ends_cell(*at); ++at) {
      if (!dialect.escapes(at, end)) continue;
      cell.has_quotes = true;
      if (*++at == '\n') ++line_breaks;
    }
    const char* last = at;
    while (last != first && is_space(last[-1])) --last;
    // Text follows the closing quote. After a line break, this quote more likely opens a cell of a later row.
    if (quote != nullptr && last != quote + 1) {
      if (line_breaks > 0) return End::kOpenQuote;
      has_text_after_quote = cell.has_quotes = true;
    } else if (quote != nullptr) {
      last = quote;
    }
    cell.text = {first, last};
    if (at != end && *at != '\n' && *at != '\r') continue;  // a separator, so another cell follows
    if (at == end && !is_last) return End::kIncomplete;
    text = {inner.data(), at};
    size = at != end ? static_cast<std::size_t>(at - all.data()) + 1 : all.size();
    return End::kWhole;
  }
}

std::size_t size_of_line(std::string_view text) {
  const auto* const end = std::ranges::find_if(text, [](char c) { return c == '\n' || c == '\r'; });
  return end == text.end() ? std::string_view::npos : static_cast<std::size_t>(end - text.begin()) + 1;
}

}  // namespace penstock::detail
