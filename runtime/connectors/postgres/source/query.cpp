// Checks and analyses the query of a from_postgres(), so that the source can warn if the query has changed since the
// last run, or does not suit the option `position`.
//
// This file has two small parsers. The first splits SQL into tokens, so that the digest ignores spaces and comments,
// and a final semicolon can be cut off. The second reads the indented lines of EXPLAIN as a tree. It ignores a LIMIT or
// an aggregate in a branch that only looks up values for the rows of another branch.
#include "runtime/connectors/postgres/source/query.hpp"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "runtime/connectors/postgres/source/rows.hpp"

namespace penstock::postgres {
namespace {

// These texts in a plan show a column whose value may differ each time that the query runs.
constexpr std::array kVolatileCalls{"now()", "_timestamp()", "CURRENT_", "LOCALTIME", "random()", "uuid()"};

bool is_part_of_word(char c) {
  const auto byte = static_cast<unsigned char>(c);
  return absl::ascii_isalnum(byte) || c == '_' || c == '$' || byte >= 0x80;
}

// Returns the length of the block comment with which the text begins. Such comments can be nested.
std::size_t comment_length(std::string_view text) {
  std::size_t at = 2;
  for (int depth = 1; depth > 0 && at < text.size();) {
    const std::string_view two = text.substr(at, 2);
    const int step = static_cast<int>(two == "/*") - static_cast<int>(two == "*/");
    depth += step;
    at += step != 0 ? 2 : 1;
  }
  return at;
}

// Returns the length of the quoted token with which the text begins. Its opening quote is at `begin`. If an E precedes
// that quote, backslashes escape.
std::size_t quoted_length(std::string_view text, std::size_t begin) {
  for (std::size_t at = begin + 1; at < text.size(); ++at) {
    const bool is_quote = text[at] == text[begin];
    if (is_quote && !text.substr(at + 1).starts_with(text[begin])) return at + 1;
    if (is_quote || (begin > 0 && text[at] == '\\')) ++at;
  }
  return text.size();
}

// Returns the comment, literal, word or single character with which the text begins.
std::string_view first_token(std::string_view text) {
  if (text.starts_with("--")) return text.substr(0, text.find_first_of("\r\n"));
  if (text.starts_with("/*")) return text.substr(0, comment_length(text));
  if (text.starts_with('\'') || text.starts_with('"')) return text.substr(0, quoted_length(text, 0));
  if (text.starts_with("e'") || text.starts_with("E'")) return text.substr(0, quoted_length(text, 1));
  const std::string_view word(text.begin(), std::ranges::find_if_not(text, is_part_of_word));
  // A literal such as $tag$text$tag$ lasts until its tag comes again.
  if (word.starts_with('$') && word.find('$', 1) != std::string_view::npos) {
    const std::string_view tag = word.substr(0, word.find('$', 1) + 1);
    return text.substr(0, std::min(text.find(tag, tag.size()), text.size()) + tag.size());
  }
  return word.empty() ? text.substr(0, 1) : word;
}

// Describes a line of EXPLAIN that has other lines below it.
struct PlanNode {
  std::size_t indent = 0;
  bool is_lookup = false;  // it finds values for the rows of another node
  // Whether the node is a join, or is below one.
  bool is_joined = false;
  // Whether the node is a nested loop, whose second input is a lookup.
  bool is_loop = false;
  int inputs = 0;
};

}  // namespace

Query::Query(const std::string& connection, const std::string& statement, FromPostgresOptions its_options)
    : address("from_postgres()", connection), options(std::move(its_options)) {
  const std::string_view text = std::string_view(statement).substr(0, statement.find_last_not_of("; \t\r\n") + 1);
  Digest tokens;
  std::size_t end = text.size();  // before a semicolon that only comments follow
  for (std::size_t at = 0; at < text.size();) {
    std::string token(first_token(text.substr(at)));
    if (token == ";") end = std::min(end, at);
    at += token.size();
    if (token == ";" || token.starts_with("--") || token.starts_with("/*") ||
        absl::ascii_isspace(static_cast<unsigned char>(token.front())))
      continue;
    // The case of letters matters only in literals and quoted names.
    if (token.find_first_of("'\"$") == std::string::npos) absl::AsciiStrToLower(&token);
    tokens.add(token);
    end = text.size();
  }
  if (end == 0 || text.find('\0') != std::string::npos) throw Error("from_postgres(): the query is empty or has a NUL");
  options.refresh.not_negative("from_postgres(): refresh");
  options.max_rows.at_least(1, "from_postgres(): max_rows");
  detail::check_reconnect("from_postgres()", options.reconnect);
  from = " FROM (" + std::string(text.substr(0, end)) + "\n) AS q";
  digest = tokens.value();
}

void Query::check_limit(std::uint64_t rows, const char* which) const {
  const std::size_t most = options.max_rows;
  if (rows > most)
    throw Unavailable(address.subject + ": more than " + std::to_string(most) + " rows " + which + ". Raise max_rows");
}

// The plan is used instead of the text, because it also shows the inside of views.
QueryPlan plan_of(Connection& connection, const Query& query) {
  const Result lines = connection.ask("EXPLAIN VERBOSE SELECT *" + query.from);
  QueryPlan plan;
  // `path` leads from an artificial root to the current line.
  std::vector<PlanNode> path(1);
  for (int i = 0; i < PQntuples(lines.get()); ++i) {
    std::string_view line = cell_of(lines, i, 0);
    const std::size_t indent = std::min(line.find_first_not_of(' '), line.size());
    line.remove_prefix(indent);
    // An arrow begins a node that feeds its parent. The other lines are details, such as "Output: ", or head a subplan.
    const bool is_input = i == 0 || line.starts_with("->  ");
    if (is_input && i > 0) line.remove_prefix(4);
    while (path.size() > 1 && path.back().indent >= indent) path.pop_back();
    PlanNode& parent = path.back();
    const auto is = [line](const char* name) { return line.starts_with(name); };
    const auto has = [line](const char* part) { return line.find(part) != std::string_view::npos; };
    const bool is_inner = is_input && ++parent.inputs > 1 && parent.is_loop;
    // The three flags are is_lookup, is_joined and is_loop.
    const PlanNode node{indent, parent.is_lookup || is_inner || is("InitPlan") || is("SubPlan"),
                        parent.is_joined || is("Nested Loop") || has(" Join  ("), is("Nested Loop")};
    path.push_back(node);
    if (is("Output: ") && std::ranges::any_of(kVolatileCalls, has)) plan.has_volatile_column = true;
    if (!is_input || node.is_lookup) continue;
    // A LIMIT of one row within a join counts as a lookup too.
    if (is("Limit  (") && !(node.is_joined && has(" rows=1 "))) plan.is_limited = true;
    if (!node.is_joined && std::ranges::any_of(std::array{"Aggregate  (", "WindowAgg  (", "Unique  ("}, has))
      plan.combines_rows = true;
  }
  return plan;
}

}  // namespace penstock::postgres
