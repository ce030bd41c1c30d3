// Reads the value in a line of a configuration file: it removes quotes and the comment, and splits lists. If a secret
// could be read in two ways, it is refused, so that it is never shortened unnoticed.
#include "proto/config_value.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"

namespace penstock::proto_command_line {
namespace {

using absl::string_view;

constexpr std::size_t kNone = string_view::npos;

bool begins_with_quote(string_view text) { return !text.empty() && absl::StrContains("\"'`", text[0]); }
bool has_separator(string_view text) { return text.find_first_of(" \t,") != kNone; }

std::string unescaped(string_view text, char quote) {
  return absl::StrReplaceAll(text, {{std::string{'\\', quote}, std::string{quote}}});
}

// Returns the size of the quoted word that begins at `at`, with its quotes, or 0 if there is none.
std::size_t quoted_size(string_view text, std::size_t at) {
  if (!begins_with_quote(text.substr(at)) || (at > 0 && !absl::StrContains(" \t,[", text[at - 1]))) return 0;
  for (std::size_t end = at + 1; end < text.size(); ++end) {
    if (text[end] == text[at] && text[end - 1] != '\\') return end + 1 - at;
  }
  return 0;
}

// Returns the position of the first of `letters` that is not between quotes, or the size of the text.
std::size_t find_unquoted(string_view text, string_view letters) {
  std::size_t at = 0;
  while (at < text.size() && !absl::StrContains(letters, text[at])) {
    at += std::max<std::size_t>(1, quoted_size(text, at));
  }
  return at;
}

// Splits `[a, b]` and `a, b` at commas, and `a b` at spaces. Quotes protect separators, and empty items are dropped.
std::vector<std::string> split_list(string_view text) {
  const bool has_brackets = text.size() > 1 && text.front() == '[' && text.back() == ']';
  if (has_brackets) text = text.substr(1, text.size() - 2);
  const string_view separators = has_brackets || absl::StrContains(text, ',') ? "," : " \t";
  std::vector<std::string> values;
  while (!text.empty()) {
    const std::size_t end = find_unquoted(text, separators);
    const string_view value = absl::StripAsciiWhitespace(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (value.empty()) continue;
    const bool is_quoted = quoted_size(value, 0) == value.size();
    values.push_back(is_quoted ? unescaped(value.substr(1, value.size() - 2), value[0]) : std::string(value));
  }
  return values;
}

// A value between quotes.
struct Quoted {
  char quote;
  string_view inside;
  string_view rest;  // the rest of the line
};

// Returns whether `rest` has at most a comma and a comment. A comment begins with #, or with a ; after a space.
bool is_end_of_value(string_view rest) {
  absl::ConsumePrefix(&rest, ",");
  const string_view comment = absl::StripLeadingAsciiWhitespace(rest);
  return comment.empty() || comment[0] == '#' || (comment[0] == ';' && comment.size() < rest.size());
}

// A value ends at the first quote after which only a comment follows. So it can contain quotes itself.
std::optional<Quoted> find_quoted(string_view text) {
  if (!begins_with_quote(text)) return std::nullopt;
  std::optional<Quoted> found;
  for (std::size_t end = text.find(text[0], 1); end != kNone; end = text.find(text[0], end + 1)) {
    if (!is_end_of_value(text.substr(end + 1))) continue;
    const bool is_escaped = text[end - 1] == '\\';
    // A quote after a backslash ends the value only if no better one follows, as in "C:\data\".
    if (!found || !is_escaped) found = Quoted{text[0], text.substr(1, end - 1), text.substr(end + 1)};
    if (!is_escaped) break;
  }
  if (found && found->quote == '`' && !has_separator(found->inside)) return std::nullopt;  // backticks belong to a word
  return found;
}

// Whether the comment could be the end of the value, as in "ab"#cd".
bool may_continue(const Quoted& value) {
  const auto quotes = std::count(value.rest.begin(), value.rest.end(), value.quote);
  return quotes > 0 && (value.rest[0] == '#' || (value.rest.back() == value.quote && quotes % 2 == 1));
}

// Returns the text between the quotes. Only in a text with spaces or commas does a backslash escape a quote.
absl::StatusOr<std::string> read_quoted(const Quoted& value, Kind kind) {
  const absl::Status unclear =
      absl::InvalidArgumentError("has a quote between its quotes. Put it in the other kind of quotes, ' or \"");
  const std::string escaped_quote{'\\', value.quote};
  if (kind == Kind::kSecret && may_continue(value)) return unclear;
  if (!has_separator(value.inside)) {
    // A single word keeps its backslashes, but the author of a TOML file would expect otherwise.
    if (kind == Kind::kSecret && absl::StrContains(value.inside, escaped_quote)) return unclear;
    return std::string(value.inside);
  }
  if (absl::StrContains(absl::StrReplaceAll(value.inside, {{escaped_quote, ""}}), value.quote)) return unclear;
  return unescaped(value.inside, value.quote);
}

// Accepts only one word, optionally followed by a comment. The word must not look like a list or contain a #.
absl::StatusOr<std::string> read_unquoted_secret(string_view text) {
  const string_view word = text.substr(0, text.find_first_of(" \t"));
  const string_view rest = absl::StripLeadingAsciiWhitespace(text.substr(word.size()));
  const bool is_whole = rest.empty() || (rest[0] == '#' && !begins_with_quote(word));
  if (is_whole && word.find_first_of("#,") == kNone && !absl::StartsWith(word, "[")) return std::string(word);
  return absl::InvalidArgumentError("has a space, a comma, a # or a [ in it. Put all of it in quotes");
}

// Reads a value that is neither a secret nor properly quoted. It refuses a text if a ; or a # may be a part of it.
absl::StatusOr<std::string> read_unquoted(string_view text, Kind kind) {
  string_view value = without_comment(text);
  // The comment follows without a space, as in `a b#c`.
  const bool touches_comment = value.size() < text.size() && text[value.size()] == '#';
  if (const std::size_t semicolon = std::min(value.find(" ;"), value.find("\t;")); semicolon != kNone) {
    if (kind == Kind::kText) return absl::InvalidArgumentError("has a ;. Put it in quotes, or begin a comment with #");
    value = absl::StripAsciiWhitespace(value.substr(0, semicolon));
  }
  if (begins_with_quote(value) && has_separator(value) && value.find(value[0], 1) == kNone) {
    return std::string(value.substr(1));  // the closing quote is missing
  }
  if (std::vector<std::string> list = split_list(value); list.size() == 1 && !begins_with_quote(value)) {
    return std::move(list[0]);  // "[::1]" or "8786,"
  }
  if (kind == Kind::kText && has_separator(value) && touches_comment) {
    return absl::InvalidArgumentError("has a #. Put it in quotes, or write a space before the comment");
  }
  return std::string(value);
}

absl::StatusOr<std::string> read_value(string_view text, Kind kind) {
  if (const auto quoted = find_quoted(text)) return read_quoted(*quoted, kind);
  const string_view value = without_comment(text);
  for (const string_view space : {"\u00A0", "\u200B", "\u202F"}) {  // in text that was copied from a web page
    if (!absl::StartsWith(value, space) && !absl::EndsWith(value, space)) continue;
    return absl::InvalidArgumentError("begins or ends with a no-break or invisible space. Remove it");
  }
  return kind == Kind::kSecret ? read_unquoted_secret(text) : read_unquoted(text, kind);
}

}  // namespace

absl::StatusOr<std::vector<std::string>> read_values(string_view text, Kind kind) {
  if (kind == Kind::kList) return split_list(without_comment(text));
  auto value = read_value(text, kind);
  if (!value.ok()) return value.status();
  if (kind == Kind::kSecret && value->empty()) {
    return absl::InvalidArgumentError("is empty. Write the secret, or remove this line");
  }
  return std::vector{*std::move(value)};
}

string_view without_comment(string_view text) {
  return absl::StripTrailingAsciiWhitespace(text.substr(0, find_unquoted(text, "#")));
}

std::string unquoted_part(string_view text) {
  std::string part;
  for (std::size_t at = 0; at < text.size() && text[at] != '#';) {
    const std::size_t quoted = quoted_size(text, at);
    if (quoted == 0) part += text[at];
    at += std::max<std::size_t>(1, quoted);
  }
  return part;
}

}  // namespace penstock::proto_command_line
