#include "scheduler/monitor/text.hpp"

#include <algorithm>

namespace penstock::scheduler {
namespace {

constexpr std::size_t kLongestLastLines = 4096;

// Returns whether the byte is in the middle of a UTF-8 character.
bool continues_character(char byte) { return (static_cast<unsigned char>(byte) & 0xc0) == 0x80; }

}  // namespace

// It skips at most three bytes, because the text need not be UTF-8.
std::string shortened(std::string_view text, std::size_t limit) {
  if (text.size() <= limit) return std::string(text);
  for (int i = 0; i < 3 && limit > 0 && continues_character(text[limit]); ++i) --limit;
  return std::string(text.substr(0, limit)) + "...";
}

std::string last_part(std::string_view text) {
  if (text.size() <= kLongestLastLines) return std::string(text);
  std::size_t begin = text.size() - kLongestLastLines;
  for (int i = 0; i < 3 && continues_character(text[begin]); ++i) ++begin;
  return "..." + std::string(text.substr(begin));
}

std::string in_quotes(std::string_view name) {
  std::string text = "'" + shortened(name, kLongestName) + "'";
  std::replace_if(
      text.begin(), text.end(), [](unsigned char c) { return c < 0x20 || c == 0x7f; }, '?');
  return text;
}

std::string counted(std::size_t count, std::string_view noun) {
  return std::to_string(count) + " " + std::string(noun) + (count == 1 ? "" : "s");
}

}  // namespace penstock::scheduler
